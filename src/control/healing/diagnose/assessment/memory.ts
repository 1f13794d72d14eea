// SPDX-License-Identifier: Apache-2.0

import type { Incident } from '../../../../api/incident.ts';
import { isUnresolved } from '../../../incidents/status.ts';
import { type Findings, restored } from './assessment.ts';

/** Keeps the findings on each unresolved Incident for one term, after which another leader may have added to them. */
export class FindingsMemory {
  readonly #byUid = new Map<string, { readonly findings: Findings; readonly term: AbortSignal }>();

  of({ metadata, status }: Incident): Findings {
    const kept = this.#byUid.get(metadata.uid);
    return kept === undefined || kept.term.aborted ? restored(status) : kept.findings;
  }

  keep({ metadata }: Incident, findings: Findings, term: AbortSignal): void {
    this.#byUid.set(metadata.uid, { findings, term });
  }

  /** Each occurrence gets its own diagnosis, so this also forgets the Incidents that were just reopened. */
  retain(incidents: readonly Incident[]): void {
    if (this.#byUid.size === 0) return;
    const uids = new Set(
      incidents
        .filter((each) => isUnresolved(each) && (!each.status || each.status.diagnosis))
        .map(({ metadata }) => metadata.uid),
    );
    for (const uid of this.#byUid.keys()) if (!uids.has(uid)) this.#byUid.delete(uid);
  }
}
