/** Takes a question through its steps. The first step that fails ends it. */
import { inspect } from 'node:util'
import type { Question } from './parts.ts'
import type { Stage } from './stage.ts'

export class Asked {
  readonly #question: Question
  readonly #violations: string[]
  #steps: Awaited<ReturnType<Question>> = {}
  #wasHeldOpen = false
  #error: unknown

  /** @param violations gets what is wrong with the answer */
  constructor(question: Question, violations: string[]) {
    this.#question = question
    this.#violations = violations
  }

  prepare(stage: Stage): Promise<void> {
    return this.#step(async () => {
      this.#steps = await this.#question(stage)
    })
  }

  during(): Promise<void> {
    this.#wasHeldOpen = true
    return this.#step(this.#steps.during)
  }

  async after(): Promise<void> {
    if (this.#steps.during !== undefined && !this.#wasHeldOpen) this.#error = new Error('the event never calls ask()')
    await this.#step(this.#steps.after)
    if (this.#error !== undefined) this.#violations.push(`${this.#question.name}: ${inspect(this.#error)}`)
  }

  async #step(step: (() => Promise<void>) | undefined): Promise<void> {
    try {
      if (this.#error === undefined) await step?.()
    } catch (error) {
      this.#error = error
    }
  }
}
