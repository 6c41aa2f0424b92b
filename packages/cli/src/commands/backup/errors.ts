/** The exit codes of the backup commands. */
import { CliError } from '../../terminal/cli-error.ts'
import { EXIT } from '../../terminal/exit-code.ts'

/** The codes of BackupError that mean a wrong command line or setting. */
const USAGE_ERRORS = ['OUT_EXISTS', 'NOT_A_BACKUP', 'UNKNOWN_TOPIC', 'INVALID_STORE', 'NO_CUT', 'WRONG_KEY']

/** Converts a BackupError into a CliError with the matching exit code. */
export async function withExitCode<T>(work: Promise<T>): Promise<T> {
  try {
    return await work
  } catch (error) {
    if (!(error instanceof Error) || error.name !== 'BackupError' || !('code' in error)) throw error
    throw new CliError(error.message, USAGE_ERRORS.includes(String(error.code)) ? EXIT.usage : EXIT.failed, {
      cause: error,
    })
  }
}
