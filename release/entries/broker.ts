/** `millrace/broker`: a broker in this process, for tests and small tools. */
export * from '@millrace/broker'
