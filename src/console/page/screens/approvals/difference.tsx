// SPDX-License-Identifier: Apache-2.0
import type { ApprovalDetail } from '../../../model/approvals.ts';
import { Disclosure } from '../../ui/disclosure.tsx';

const Line = ({ text }: { text: string }) => {
  if (text.startsWith('+')) return <ins>{text}</ins>;
  return text.startsWith('-') ? <del>{text}</del> : <span>{text}</span>;
};

/** Closed at first, because a value may be a password and the screen may be shared. */
export const Difference = ({ objects }: { objects: NonNullable<ApprovalDetail['difference']> }) => (
  <Disclosure summary="Show the values">
    {() => (
      <div class="stack tight">
        <p class="muted">
          {objects.missing?.message ?? 'Lines with - are removed, and lines with + are restored.'}
        </p>
        {objects.value?.map(({ kind, name, lines }) => (
          <div key={`${kind}/${name}`}>
            <h3>
              {kind} {name}
            </h3>
            {lines === null ? (
              <p class="muted">You may not read this object.</p>
            ) : (
              <pre class="difference">
                {lines.map((text, index) => (
                  <Line key={index} text={text} />
                ))}
              </pre>
            )}
          </div>
        ))}
      </div>
    )}
  </Disclosure>
);
