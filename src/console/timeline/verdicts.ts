// SPDX-License-Identifier: Apache-2.0
import { verdictName } from '../../api/release-verdict.ts';
import { beforeAndAfter, releaseName } from '../../base/domain/release.ts';
import type { Activity, WhyFacts } from './activity.ts';

const SHOWN = {
  Pending: { mark: 'plain', did: 'is comparing' },
  Inconclusive: { mark: 'plain', did: 'reached no verdict on' },
  Good: { mark: 'good', did: 'found no regression in' },
  Bad: { mark: 'bad', did: 'found a bad release,' },
} as const;

/** Lists the verdict on each release, with errors and latency before and after. */
export const verdicts = ({ releases, kind, workload }: WhyFacts): readonly Activity[] =>
  releases
    .filter(({ reason }) => reason !== 'NotObserved')
    .map((release) => {
      const { mark, did } = SHOWN[release.verdict];
      return {
        atMs: Date.parse(release.updatedAt),
        who: 'homeostat',
        did: [`${did} ${releaseName(release)}`, beforeAndAfter(release)].filter(Boolean).join(': '),
        because: release.verdict === 'Good' ? '' : release.message,
        mark,
        see: `releaseverdict/${verdictName({ kind, name: workload.metadata.name })}`,
      };
    });
