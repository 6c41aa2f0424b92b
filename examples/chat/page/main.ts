/** Shows a chat. What users and the model write is only ever set as text, never as HTML. */
import { Chat, type Turn } from './chat.ts'

const form = document.querySelector('form')!
const input = document.querySelector('input')!
const send = form.querySelector('button')!
const problem = document.querySelector('#problem')!
const failure = document.querySelector('#failure')!

const chat = new Chat(new URLSearchParams(location.search).get('chat') ?? '', error => {
  problem.textContent = error === undefined ? '' : `Reconnecting… (${messageOf(error)})`
})

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}

/** Disables the button while its command is under way, and shows why that has failed. */
async function run(button: HTMLButtonElement, command: () => Promise<void>): Promise<void> {
  button.disabled = true
  failure.textContent = ''
  try {
    await command()
  } catch (error) {
    failure.textContent = `${button.textContent} failed: ${messageOf(error)}`
  }
  button.disabled = false
}

function showTurn(turn: Turn): void {
  const article = document.importNode(document.querySelector('template')!.content, true).querySelector('article')!
  const stop = article.querySelector('button')!
  article.querySelector('.question')!.textContent = turn.question
  article.ariaBusy = 'true'
  stop.addEventListener('click', () => void run(stop, () => chat.stop(turn)))
  document.querySelector('#turns')!.append(article)
  void chat.followAnswer(turn, {
    showText(text) {
      article.querySelector('.answer')!.textContent = text
    },
    showEnd(note) {
      article.querySelector('.status')!.textContent = note
      article.ariaBusy = 'false'
      stop.remove()
    },
  })
}

form.addEventListener('submit', event => {
  event.preventDefault()
  void run(send, async () => {
    await chat.ask(input.value)
    form.reset()
  })
})

input.focus()
await chat.followTurns(showTurn)
