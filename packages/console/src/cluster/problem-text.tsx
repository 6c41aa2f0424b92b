/** Renders a problem, with a link to the affected topic or consumer group. */
import type { VNode } from 'preact'
import type { Problem } from './problems.ts'

export function ProblemText({ problem: { subject, text } }: { readonly problem: Problem }): VNode {
  return (
    <span>
      {subject !== undefined && (
        <>
          <a data-row href={subject.href}>
            {subject.name}
          </a>
          {': '}
        </>
      )}
      {text}
    </span>
  )
}
