/**
 * A service for the shutdown tests, built from the example's transport. Its handlers wait until the transport closes, and
 * then append and use a database. With the argument `hybrid`, it runs beside an HTTP server.
 */
import 'reflect-metadata'
import { createServer } from 'node:http'
import { Controller, Inject, Module } from '@nestjs/common'
import { AbstractHttpAdapter, NestFactory } from '@nestjs/core'
import { EventPattern } from '@nestjs/microservices'
import { lastValueFrom } from 'rxjs'
import { MillraceClient } from '../dist/millrace-client.js'
import { MillraceServer } from '../dist/millrace-server.js'

const urls = process.env.MILLRACE_URL.split(',')
const token = () => process.env.MILLRACE_TOKEN
const closing = Promise.withResolvers()

class ObservedServer extends MillraceServer {
  close() {
    closing.resolve()
    return super.close()
  }
}

class Database {
  #isOpen = true

  save() {
    if (!this.#isOpen) throw new Error('the database is closed')
    process.stdout.write('saved\n')
  }

  onModuleDestroy() {
    this.#isOpen = false
    process.stdout.write('database closed\n')
  }
}

class HeldController {
  async pack({ item }) {
    process.stdout.write('started\n')
    await closing.promise
    await lastValueFrom(this.events.emit('parcels', { value: { text: item } }))
    this.database.save()
  }
}

/** The part of an HTTP platform that Nest needs to start and stop an application without routes. */
class PlainHttpAdapter extends AbstractHttpAdapter {
  constructor() {
    super(createServer())
  }

  initHttpServer() {
    this.httpServer = this.instance
  }

  close() {
    return this.httpServer[Symbol.asyncDispose]()
  }

  getType() {
    return 'plain'
  }

  setNotFoundHandler() {}
  setErrorHandler() {}
}

class AppModule {}

// Node cannot run decorators, so they are called as functions.
const { prototype } = HeldController
Inject(MillraceClient)(prototype, 'events')
Inject(Database)(prototype, 'database')
EventPattern('orders')(prototype, 'pack', Object.getOwnPropertyDescriptor(prototype, 'pack'))
Controller()(HeldController)
Module({
  controllers: [HeldController],
  providers: [Database, { provide: MillraceClient, useFactory: () => new MillraceClient(urls, { token }) }],
})(AppModule)

const strategy = new ObservedServer({ urls, client: { token }, group: 'packing', concurrency: 16 })
const root = strategy.rootModule(AppModule)
const logger = ['error']
if (process.argv[2] === 'hybrid') {
  const app = await NestFactory.create(root, new PlainHttpAdapter(), { logger, bodyParser: false })
  app.enableShutdownHooks(['SIGTERM'], { useProcessExit: true })
  app.connectMicroservice({ strategy })
  await app.listen(0, '127.0.0.1')
  await app.startAllMicroservices()
} else {
  const app = await NestFactory.createMicroservice(root, { strategy, logger })
  app.enableShutdownHooks(['SIGTERM'], { useProcessExit: true })
  await app.listen()
}
