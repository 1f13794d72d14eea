// SPDX-License-Identifier: Apache-2.0
import type { ProposalView } from '../../model/approvals.ts';
import { Callout } from './callout.tsx';
import { Clamp } from './clamp.tsx';

/** Not `Prose`, which would offer a command in a model's words for copying. */
export const ModelNotes = ({ proposals }: { proposals: readonly ProposalView[] }) => (
  <div class="stack tight" data-part="proposals">
    {proposals.map(({ lead, quotes }, index) => (
      <Callout key={index} health="unknown" title={lead}>
        <Clamp lines={4} of="the model's words">
          {quotes.map((quote) => (
            <p key={quote} class="log-line">
              <samp>{quote}</samp>
            </p>
          ))}
        </Clamp>
      </Callout>
    ))}
  </div>
);
