/**
 * Parsing and rendering of text, for the HTTP routes and the `millrace` command. Imports nothing else of the broker.
 */

export { parseBase64 } from './base64.ts'
export { type AfterCondition, CONDITIONS_FORM, FLOW_NAME_FORM, parseConditions, parseFlowName } from './flow-text.ts'
export { JsonSplitter } from './json-splitter.ts'
export { parseJson } from './json-text.ts'
export { describeOtherText, likelyEncoding } from './likely-encoding.ts'
export { escapeLineSeparators } from './line-separators.ts'
export { LineSplitter, type Splitter } from './line-splitter.ts'
export { parseBoolean, variableText } from './plain-value.ts'
export { formatDuration, formatSize, type QuantityRange, readQuantity } from './quantity.ts'
export { onOneLine, renderRecord, renderValue } from './record-line.ts'
export { TextError } from './text-error.ts'
export { parseTime } from './time.ts'
export { encodingNamed, Utf8Input } from './utf8-input.ts'
