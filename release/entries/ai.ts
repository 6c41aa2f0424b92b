/** `millrace/ai`: resumable chats for the AI SDK. */
export * from '@millrace/client/ai'
