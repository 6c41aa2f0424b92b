/** `millrace/testing`: exports only the in-process broker. */
export { type Broker, type IdleOptions, type StartBrokerOptions, startBroker } from '@millrace/broker'
