/** The worker thread in which a node compacts. */
import { serveFold } from '@millrace/topics/fold-thread'

serveFold()
