/** `millrace/testing`: a broker in this process, and nothing else. */
export { type Broker, type IdleOptions, type StartBrokerOptions, startBroker } from '@millrace/broker'
