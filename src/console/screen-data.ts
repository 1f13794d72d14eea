// SPDX-License-Identifier: Apache-2.0

import { counted } from '../base/domain/text/format.ts';
import type { Reading } from '../control/incidents/text/time.ts';
import type { KubeObject } from '../kubernetes/client/resource.ts';
import { isApprovedButDelayed } from '../kubernetes/objects/approval-request.ts';
import type { Missing, Part, ViewBase } from './model/parts.ts';
import type { ConsoleSettings, ListName, Reader } from './reader.ts';
import { type PendingRequest, pendingRequests } from './views/approvals.ts';
import { PARSERS } from './views/objects.ts';
import { mapPart, missingIn } from './views/parts.ts';
import type { FleetFacts } from './views/workloads.ts';

/** The data of one request for a view: parsed, limited to its namespace, with a note of each gap. */
export class ScreenData {
  readonly reader: Reader;
  readonly settings: ConsoleSettings;
  /** `null`: all. */
  readonly namespace: string | null;
  readonly reading: Reading;
  readonly #missing = new Map<string, Missing>();
  hasUnreadable = false;

  constructor(
    reader: Reader,
    settings: ConsoleSettings,
    namespace: string | undefined,
    utcOffset?: number,
  ) {
    this.reader = reader;
    this.settings = settings;
    this.namespace = namespace ?? settings.scope;
    const { isWatchOnly } = settings;
    this.reading = { nowMs: reader.nowMs, medium: 'screen', utcOffset, isWatchOnly };
  }

  /** Adds gaps that leave the view incomplete. */
  note(...gaps: readonly Missing[]): void {
    for (const gap of gaps) this.#missing.set(gap.message, gap);
  }

  /** Notes that the operator's response was cut at its limit. */
  noteTruncated(what: string, omitted: number): void {
    const message = `The operator returns a limited number of ${what}: ${omitted} are not shown.`;
    this.note({ what, reason: 'NotRecorded', message, command: null });
  }

  /** What every view has. Call it last, when all gaps are known. */
  async base(): Promise<ViewBase> {
    const all = [...(await this.reader.problems()), ...this.#missing.values()];
    return { nowMs: this.reader.nowMs, missing: missingIn(...all.map((missing) => ({ missing }))) };
  }

  /** Whether the objects read so far are complete and up to date, and an operator writes them. */
  async isCurrent(): Promise<boolean> {
    return (
      !this.hasUnreadable && (await this.reader.problems()).every(({ isPartial }) => isPartial)
    );
  }

  incidents() {
    return this.#parsed('incidents', PARSERS.incidents);
  }

  actions() {
    return this.#parsed('actions', PARSERS.actions);
  }

  approvals() {
    return this.#parsed('approvals', PARSERS.approvals);
  }

  trackRecords() {
    return this.#parsed('trackRecords', PARSERS.trackRecords);
  }

  holds() {
    return this.#parsed('holds', PARSERS.holds);
  }

  groups() {
    return this.#parsed('groups', PARSERS.groups);
  }

  /** The objects that the states of workloads are inferred from. */
  async fleet(): Promise<FleetFacts> {
    const [incidents, actions, holds, invariants] = await Promise.all([
      this.incidents(),
      this.actions(),
      this.holds(),
      this.#list('invariants'),
    ]);
    return {
      incidents: incidents.value ?? [],
      actions: actions.value ?? [],
      holds: holds.value ?? [],
      invariants: invariants.value ?? [],
      isCertain: (await this.isCurrent()) && missingIn(incidents, holds, invariants).length === 0,
      nowMs: this.reader.nowMs,
    };
  }

  /** Policies of both kinds. */
  async policies(): Promise<Part<readonly KubeObject[]>> {
    const [own, ofCluster] = await Promise.all([
      this.#list('policies'),
      this.reader.list('clusterPolicies'),
    ]);
    // A tenant is usually not allowed to read these, and a banner on every visit would not help.
    if (this.settings.scope === null) this.note(...missingIn(ofCluster));
    return mapPart(own, (all) => [...(ofCluster.value ?? []), ...all]);
  }

  async pending(): Promise<Part<readonly PendingRequest[]>> {
    const [incidents, actions, holds, groups] = await Promise.all([
      this.incidents(),
      this.actions(),
      this.holds(),
      this.groups(),
    ]);
    if (actions.missing === undefined) this.note(...missingIn(holds, groups));
    const others = {
      holds: holds.value ?? [],
      groups: groups.value ?? [],
      incidents: incidents.value ?? [],
    };
    return mapPart(actions, (all) =>
      pendingRequests({ actions: all, ...others }, this.settings.program, this.reading),
    );
  }

  /** The pending requests that still need a person. */
  async undecided(): Promise<Part<readonly PendingRequest[]>> {
    const [pending, actions] = await Promise.all([this.pending(), this.actions()]);
    const delayed = new Set(
      actions.value?.filter(isApprovedButDelayed).map(({ metadata }) => metadata.uid),
    );
    return mapPart(pending, (all) => all.filter(({ request }) => !delayed.has(request.uid)));
  }

  async coverage(): ReturnType<Reader['coverage']> {
    const coverage = await this.reader.coverage();
    if (coverage.value?.gap) this.note(coverage.value.gap);
    if (coverage.value?.omitted) this.noteTruncated('workloads', coverage.value.omitted);
    return mapPart(coverage, ({ rows, ...rest }) => ({
      rows: rows.filter(({ workload }) => this.#isShown(workload.namespace)),
      ...rest,
    }));
  }

  /** The namespaces that the user can choose from. */
  async namespaceNames(): Promise<readonly string[]> {
    const { scope } = this.settings;
    if (scope !== null) return [scope];
    const { value = [] } = await this.reader.list('namespaces');
    return value.map(({ metadata }) => metadata.name).sort();
  }

  #isShown(namespace: string | undefined): boolean {
    return this.namespace === null || namespace === this.namespace;
  }

  async #list(kind: ListName): Promise<Part<readonly KubeObject[]>> {
    const { namespace } = this;
    const { scope, program } = this.settings;
    if (scope !== null && namespace !== scope) {
      const message = `This console was started for namespace ${scope} only.`;
      const command = `${program} ui -n ${namespace}`;
      return { missing: { what: `namespace ${namespace}`, reason: 'NotFound', message, command } };
    }
    return mapPart(await this.reader.list(kind), (all) =>
      all.filter(({ metadata }) => this.#isShown(metadata.namespace)),
    );
  }

  async #parsed<T>(
    kind: ListName,
    parse: (raw: KubeObject) => readonly T[],
  ): Promise<Part<readonly T[]>> {
    return mapPart(await this.#list(kind), (all) => {
      const parsed = all.flatMap((raw) => parse(raw));
      if (parsed.length < all.length) {
        const message = `This version of the plugin cannot read ${counted(all.length - parsed.length, 'object')} among the ${kind}. Upgrade it to the version of the operator.`;
        this.hasUnreadable = true;
        const command = `${this.settings.program} version`;
        this.note({ what: kind, reason: 'NotInstalled', message, command });
      }
      return parsed;
    });
  }
}
