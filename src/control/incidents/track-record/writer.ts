// SPDX-License-Identifier: Apache-2.0
import { API_VERSION } from '../../../api/scalars.ts';
import { TRACK_RECORD_NAME, TRACK_RECORDS } from '../../../api/track-record.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { digest } from '../../../base/domain/runtime/hash-name.ts';
import type { ControllerPorts } from '../../../kubernetes/cache/ports.ts';
import { isSameStatus, writeStatus } from '../../../kubernetes/client/write-status.ts';
import { parseTrackRecord } from '../../../kubernetes/objects/parse-kinds.ts';
import { type History, withHistory } from './count.ts';
import { periodStartMs } from './totals.ts';

type Ports = Pick<ControllerPorts, 'clock' | 'cluster' | 'log'>;

/** After so many failures in a row, objects expire uncounted: a missing CRD must not fill etcd. */
const MAX_FAILURES = 60;

/** Writes the TrackRecords. It reads each before it writes, so it needs no watch and keeps no totals in memory. */
export class TrackRecordWriter {
  readonly #ports: Ports;
  /** By namespace: a digest of what was last stored, and the failures since. */
  readonly #saved = new Map<string, { readonly version?: string; readonly failures: number }>();

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  /** Stores what is new, and once a day drops what is too old. @returns whether the objects may be deleted */
  async save(namespace: string, history: History): Promise<boolean> {
    const nowMs = this.#ports.clock.wallMs();
    const present = withHistory({}, history, nowMs);
    const version = digest([periodStartMs(nowMs), present]);
    const isEmpty = present.remedies.recent.length + present.incidents.recent.length === 0;
    const last = this.#saved.get(namespace) ?? { failures: 0, ...(isEmpty && { version }) };
    const error =
      last.version === version ? null : await this.#write(namespace, history, { nowMs, isEmpty });
    const failures = error === null ? 0 : last.failures + 1;
    this.#saved.set(namespace, { failures, ...(error === null && { version }) });
    if (error !== null && failures % MAX_FAILURES === 1)
      this.#ports.log.warn(
        'the TrackRecord could not be written; check its CRD and the permissions with doctor',
        { entity: namespace, error },
      );
    return error === null || failures > MAX_FAILURES;
  }

  retain(namespaces: ReadonlySet<string>): void {
    for (const each of this.#saved.keys()) if (!namespaces.has(each)) this.#saved.delete(each);
  }

  /** @returns why it failed */
  async #write(
    namespace: string,
    history: History,
    { nowMs, isEmpty }: { readonly nowMs: UnixMs; readonly isEmpty: boolean },
  ): Promise<string | null> {
    const { cluster } = this.#ports;
    const metadata = { namespace, name: TRACK_RECORD_NAME };
    let reply = await cluster.send({ verb: 'get', ...TRACK_RECORDS, ...metadata });
    if (reply.kind === 'refused' && reply.status === 404) {
      if (isEmpty) return null;
      const body = { apiVersion: API_VERSION, kind: 'TrackRecord', metadata, spec: {} };
      reply = await cluster.send({ verb: 'create', ...TRACK_RECORDS, namespace, body });
    }
    if (reply.kind !== 'ok') return reply.message;
    const record = parseTrackRecord(reply.body);
    if (record === null) return 'this version cannot read its status';
    const status = withHistory(record.status, history, nowMs);
    if (isSameStatus(record.status, status)) return null;
    const written = await writeStatus(cluster, TRACK_RECORDS.resource, record, status);
    return written.kind === 'ok' ? null : written.message;
  }
}
