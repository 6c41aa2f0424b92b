/** Takes a question through its steps. The first step that fails ends it. */
import { inspect } from 'node:util'
import type { Question } from './parts.ts'
import type { Stage } from './stage.ts'

export class Asked {
  readonly #question: Question
  #steps: Awaited<ReturnType<Question>> = {}
  #wasHeldOpen = false
  #error: unknown

  constructor(question: Question) {
    this.#question = question
  }

  get name(): string {
    return this.#question.name
  }

  /** What is wrong with the answer. */
  get violations(): string[] {
    return this.#error === undefined ? [] : [inspect(this.#error)]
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
  }

  async #step(step: (() => Promise<void>) | undefined): Promise<void> {
    try {
      if (this.#error === undefined) await step?.()
    } catch (error) {
      this.#error = error
    }
  }
}
