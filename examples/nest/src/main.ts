/** `MILLRACE_URL=http://127.0.0.1:7070 node dist/main.js`: members of the group `packing`. */
import 'reflect-metadata'
import { Module } from '@nestjs/common'
import { NestFactory } from '@nestjs/core'
import type { MicroserviceOptions } from '@nestjs/microservices'
import { MillraceClient } from './millrace-client.ts'
import { MillraceServer } from './millrace-server.ts'
import { OrdersController } from './orders-controller.ts'

const urls = (process.env.MILLRACE_URL ?? 'http://127.0.0.1:7070').split(',')
const token = () => process.env.MILLRACE_TOKEN

@Module({
  controllers: [OrdersController],
  providers: [{ provide: MillraceClient, useFactory: () => new MillraceClient(urls, { token }) }],
})
class AppModule {}

// Kubernetes kills a pod 30 s after SIGTERM.
const strategy = new MillraceServer({
  urls,
  client: { token, closeTimeoutMs: 25_000 },
  group: 'packing',
  concurrency: 16,
})
const app = await NestFactory.createMicroservice<MicroserviceOptions>(strategy.rootModule(AppModule), { strategy })
app.enableShutdownHooks(['SIGINT', 'SIGTERM'], { useProcessExit: true })
await app.listen()
// Rejects if the topic or group was deleted, which ends the process with exit code 1.
await strategy.finished
