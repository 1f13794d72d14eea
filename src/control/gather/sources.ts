// SPDX-License-Identifier: Apache-2.0
/** Reads where the telemetry behind a finding may have come from. */

import { type Fact, known, unknown } from '../../base/domain/actions/fact.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { Basis, Sources } from '../../base/domain/evidence/sources.ts';
import type { Analysis } from '../../base/domain/messages/analysis.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';

interface Ports {
  readonly analysis: Pick<Analysis, 'query'>;
  readonly clock: Pick<Clock, 'wallMs'>;
}

/** @param measures those of the evidence, which may have sources already */
export const readSources = async (
  { analysis, clock }: Ports,
  basis: Basis,
  measures: Evidence['measures'] = {},
): Promise<Fact<Sources>> => {
  try {
    const found: Sources =
      basis.groups.length > 0 || basis.metrics?.length
        ? await analysis.query({ kind: 'sources', ...basis })
        : {};
    const sources = {
      isUnattributed: found.isUnattributed === true || measures['unattributed'] === 1,
      isPolled: found.isPolled === true || measures['polled'] === 1,
    };
    return known(sources, clock.wallMs(), 'the analysis');
  } catch (error) {
    return unknown(
      `the senders of the telemetry: ${error instanceof Error ? error.message : 'lost'}`,
    );
  }
};

/** For a caller that cannot wait for the fact: a sender that is not known counts as unattributed. */
export const orUnattributed = (sources: Fact<Sources>): Sources =>
  sources.kind === 'known' ? sources.value : { isUnattributed: true };
