/** The feature levels of results and flows. */
import {
  AddressedRecordsSchema,
  ClosedFlowSchema,
  OutboxRowSchema,
  PartitionCommandSchema,
  storedLevel,
} from '@millrace/proto'

export const RESULTS_LEVEL: number = storedLevel(PartitionCommandSchema.field.results)
/** From this level on a job ends when its results have arrived, and the home of a flow stores its counts. */
export const JOB_ENDS_LEVEL: number = storedLevel(OutboxRowSchema.field.job)
/** From this level on a job's results may include last records, and may count automatically for other flows than its own. */
export const FAN_OUT_LEVEL: number = storedLevel(AddressedRecordsSchema.field.lastRecord)
/** From this level on the jobs of an ended flow can still be cancelled, and a result can begin a new flow under its id. */
export const ENDED_FLOWS_LEVEL: number = storedLevel(ClosedFlowSchema.field.restartsAfter)
