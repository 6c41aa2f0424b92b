/** Defects of `millrace/ai`. */
import type { Mutant } from './mutant.ts'

const CHAT = 'client/features/chats'
const JUDGE = 'test/contracts/chats/same-as-ai-sdk.test.ts'
const ROUTES = 'test/contracts/chats/routes.test.ts'

export const CHATS: readonly Mutant[] = [
  {
    name: 'replay-omits-the-continued-message',
    description: 'a reload after an approval shows only the rest of the answer',
    edits: [{ file: `${CHAT}/answer-reader.ts`, from: '[...chunksOfMessage(last), ...stored]', to: 'stored' }],
    test: [JUDGE, 'equals the AI SDK'],
  },
  {
    name: 'replay-runs-answered-tools',
    description: 'a reload makes the page run a tool whose result the server has',
    edits: [
      {
        file: `${CHAT}/message-chunks.ts`,
        from: 'return [start, ...delta(JSON.stringify(input)),',
        to: "return [{ ...start, type: 'tool-input-available', input },",
      },
    ],
    test: [JUDGE, 'equals the AI SDK'],
  },
  {
    name: 'interrupted-step-reaches-the-model',
    description: 'the prompt after a Stop has unfinished reasoning and tool calls',
    edits: [{ file: `${CHAT}/prompt.ts`, from: 'return isWhole ? parts', to: 'return true ? parts' }],
    test: [JUDGE, 'gets a prompt that providers accept'],
  },
  {
    name: 'stopped-answer-continues',
    description: 'after a Stop, the page sends the result of a tool, and the model goes on',
    edits: [{ file: `${CHAT}/answer-reader.ts`, from: "finishReason: 'interrupted' }", to: "finishReason: 'other' }" }],
    test: [JUDGE, 'gets a prompt that providers accept'],
  },
  {
    name: 'concurrent-turns-both-count',
    description: 'two servers run the model for one request',
    edits: [{ file: `${CHAT}/turn-log.ts`, from: 'if (base !== this.#newestAnswer) return false', to: '' }],
    test: [ROUTES, 'runs the model once'],
  },
  {
    name: 'approval-is-carried-out-again',
    description: 'a stale window runs an approved tool a second time',
    edits: [{ file: `${CHAT}/repeated-request.ts`, from: 'log.turns.filter(', to: 'log.turns.slice(-1).filter(' }],
    test: [ROUTES, 'an approved tool runs once'],
  },
]
