/** Runs before each file of unit tests. */
import * as fc from 'fast-check'
import { testSeed } from '../../packages/log-store/src/testing/sample.ts'
import './kafkajs-timer.ts'
import { failOnBrokenInvariants } from './broken-invariants.ts'

// By default, fast-check derives its seed from the time of day.
fc.configureGlobal({ seed: testSeed() })

failOnBrokenInvariants()
