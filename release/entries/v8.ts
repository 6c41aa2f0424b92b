/** `millrace/v8`: tuning of V8 for processes that mostly move records. */
export * from '@millrace/client/v8'
