// SPDX-License-Identifier: Apache-2.0
/**
 * Remembers from one pass to the next what was reported about each unresolved Incident. An entry lasts for one term of
 * leadership, because another leader may write the Incident afterwards. Without an entry, the Incident's status is
 * used.
 */

import type { Incident } from '../../../../api/incident.ts';
import { type IncidentReport, isUnresolved } from '../../../incidents/status.ts';
import { type Tracked, trackedFromStatus } from '../faults/tracked.ts';
import type { Findings } from '../model.ts';
import { findingsFromStatus } from './assessment.ts';

interface Entry {
  readonly findings: Findings;
  readonly tracked: Tracked;
  /** Aborted when this replica stops being the leader. */
  readonly term: AbortSignal;
}

export class FindingsMemory {
  readonly #byUid = new Map<string, Entry>();

  of(incident: Incident): Findings {
    return this.#entryOf(incident)?.findings ?? findingsFromStatus(incident.status);
  }

  readonly trackedOf = (incident: Incident): Tracked => {
    const entry = this.#entryOf(incident);
    return entry ? { ...entry.tracked, incident } : trackedFromStatus(incident);
  };

  /** Stores the result of this pass. Where the report has no problems or actions, those of `before` stay. */
  keep(before: Tracked, findings: Findings, report: IncidentReport, term: AbortSignal): void {
    // What was reported takes precedence: its advice also reflects refused fixes, and must stay once the fault ends.
    const { diagnosis = findings.reportedCause, deploy = findings.deploy } = report;
    const { problems: listed = before.listed, actions = before.actions } = report;
    const { outage, harm, foldedInto, supersededBy } = report;
    const { incident } = before;
    const { changes } = findings;
    this.#byUid.set(incident.metadata.uid, {
      findings: { ...findings, reportedCause: diagnosis, deploy },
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
    const entry = this.#byUid.get(metadata.uid);
    return entry?.term.aborted ? undefined : entry;
  }

  /** Forgets the resolved Incidents, and also those that were just reopened: each occurrence gets its own diagnosis. */
  retain(incidents: readonly Incident[]): void {
    if (this.#byUid.size === 0) return;
    // Reopening clears the diagnosis. A new Incident has none either, but it has no status at all.
    const wasJustReopened = ({ status }: Incident) => status && !status.diagnosis;
    const keptUids = new Set(
      incidents
        .filter((each) => isUnresolved(each) && !wasJustReopened(each))
        .map(({ metadata }) => metadata.uid),
    );
    for (const uid of this.#byUid.keys()) if (!keptUids.has(uid)) this.#byUid.delete(uid);
  }
}
