/** Resumable chats for the AI SDK. This module uses only web standards, so it takes a client of `millrace` or `millrace/web`. */
export type { Answer, AnswerCall } from './features/chats/answer-writer.ts'
export { type Chats, createChats } from './features/chats/chats.ts'
export type { ChatsOptions, OwnerChats, SendOptions } from './features/chats/owner-chats.ts'
