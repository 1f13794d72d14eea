// SPDX-License-Identifier: Apache-2.0
import type { ProposalView } from '../../model/approvals.ts';

/** Not `Prose`, which would offer a command in a model's words for copying. */
export const ModelNotes = ({ proposals }: { proposals: readonly ProposalView[] }) => (
  <div class="stack tight" data-part="proposals">
    {proposals.map(({ lead, quotes }, index) => (
      <div key={index} class="log-line">
        <p>{lead}</p>
        {quotes.map((quote) => (
          <p key={quote}>
            <samp>{quote}</samp>
          </p>
        ))}
      </div>
    ))}
  </div>
);
