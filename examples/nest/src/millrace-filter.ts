/**
 * Passes a handler's error unchanged to the transport, which logs it and stores its message with the record. Nest's default
 * filter would replace it with "Internal server error".
 */
import { Catch, type RpcExceptionFilter } from '@nestjs/common'
import { type Observable, throwError } from 'rxjs'

@Catch()
export class MillraceFilter implements RpcExceptionFilter {
  catch(error: unknown): Observable<never> {
    return throwError(() => error)
  }
}
