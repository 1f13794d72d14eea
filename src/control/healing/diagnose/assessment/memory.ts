// SPDX-License-Identifier: Apache-2.0

import type { Incident } from '../../../../api/incident.ts';
import { type IncidentReport, isUnresolved } from '../../../incidents/status.ts';
import { type Tracked, trackedFromStatus } from '../faults/tracked.ts';
import type { Findings } from '../model.ts';
import { restored } from './assessment.ts';

interface Entry {
  readonly findings: Findings;
  readonly tracked: Tracked;
  readonly term: AbortSignal;
}

/** Keeps what is known about each unresolved Incident for one term, after which another leader may have added to it. */
export class FindingsMemory {
  readonly #byUid = new Map<string, Entry>();

  of(incident: Incident): Findings {
    return this.#entryOf(incident)?.findings ?? restored(incident.status);
  }

  readonly trackedOf = (incident: Incident): Tracked => {
    const kept = this.#entryOf(incident);
    return kept ? { ...kept.tracked, incident } : trackedFromStatus(incident);
  };

  keep(before: Tracked, own: Findings, report: IncidentReport, term: AbortSignal): void {
    // The report's advice takes the refusal into account, and stays as it is once the fault has ended.
    const { diagnosis = own.reportedCause, deploy = own.deploy, outage, harm, foldedInto } = report;
    const { problems: listed = before.listed, actions = before.actions, supersededBy } = report;
    const [{ incident }, { changes }] = [before, own];
    this.#byUid.set(incident.metadata.uid, {
      findings: { ...own, reportedCause: diagnosis, deploy },
      tracked: {
        incident,
        listed,
        diagnosis,
        changes,
        outage,
        harm,
        foldedInto,
        supersededBy,
        actions,
      },
      term,
    });
  }

  #entryOf({ metadata }: Incident): Entry | undefined {
    const kept = this.#byUid.get(metadata.uid);
    return kept?.term.aborted ? undefined : kept;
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
