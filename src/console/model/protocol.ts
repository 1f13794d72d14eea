// SPDX-License-Identifier: Apache-2.0
/**
 * What the page and the console's server exchange. These routes are all that the server has.
 *
 * The console prints `http://127.0.0.1:PORT/#key=KEY`. The page moves the key from the fragment to `localStorage`, and
 * sends it in {@link KEY_HEADER} with every request below `/api/`. Its own screens are addressed by the fragment too.
 */
import type { ApprovalsView, RequestId, RequestParams } from './approvals.ts';
import type { IncidentView } from './incident.ts';
import type { OverviewView } from './overview.ts';
import type { ObjectId, Part, PauseTarget, WorkloadId } from './parts.ts';
import type { PoliciesView } from './policies.ts';
import type { QuorumView } from './quorum.ts';
import type { ServiceMapView } from './service-map.ts';
import type { SessionView } from './session.ts';
import type { WorkloadView } from './workload.ts';

/** The request header with the key of this run. */
export const KEY_HEADER = 'x-homeostat-key';

/** Query parameters of every view. A live console ignores them. */
export interface RecordingParams {
  /** Name of a recording; the first by default. */
  readonly recording?: string;
  /** Position in it, in Unix milliseconds; its end by default. */
  readonly at?: string;
}

interface Filter {
  /** Only this namespace; all by default. */
  readonly namespace?: string;
}

/**
 * `GET /api/NAME?PARAMS` returns the view, with status 200 even if all of its parts are missing. Times in its sentences
 * are `utcOffset` minutes ahead of UTC; without that parameter, they are in the server's time zone.
 */
export interface Views {
  readonly session: { readonly params: Filter; readonly view: SessionView };
  readonly overview: {
    readonly params: Filter & {
      readonly search?: string;
      readonly sort?: string;
      readonly health?: string;
    };
    readonly view: OverviewView;
  };
  readonly incident: { readonly params: ObjectId & RequestParams; readonly view: IncidentView };
  /** For download. It is read only when it is asked for. */
  readonly 'case-file': {
    readonly params: ObjectId;
    readonly view: { readonly text: Part<string> };
  };
  readonly approvals: { readonly params: Filter & RequestParams; readonly view: ApprovalsView };
  readonly map: {
    /** `focus` is the id of a node. */
    readonly params: Filter & { readonly focus?: string };
    readonly view: ServiceMapView;
  };
  readonly workload: { readonly params: WorkloadId; readonly view: WorkloadView };
  readonly policies: { readonly params: Filter; readonly view: PoliciesView };
  readonly quorum: { readonly params: Filter; readonly view: QuorumView };
}

/** Names a view. */
export type ViewName = keyof Views;

/** `POST /api/NAME` with this body as `application/json` returns a {@link WriteResult}. */
export interface Writes {
  readonly decide: {
    readonly request: RequestId;
    readonly decision: 'Approve' | 'Reject';
    readonly reason?: string;
  };
  readonly pause: { readonly target: PauseTarget; readonly reason?: string };
  readonly resume: { readonly target: PauseTarget };
}

/** Names a write. */
export type WriteName = keyof Writes;

/** The response to a write, with status 200. */
export interface WriteResult {
  /**
   * `done`: it is in effect. `pending`: it is stored, but the operator has not processed it yet. `stale`: the request
   * is no longer the pending one, and nothing was decided. `refused`: see the message.
   */
  readonly outcome: 'done' | 'pending' | 'stale' | 'refused';
  readonly message: string;
  readonly command: string | null;
}

/** The body of every response below `/api/` whose status is not 200. 401 means that the key is missing or wrong. */
export interface ErrorBody {
  readonly error: string;
}

/**
 * Streams one {@link Update} per line, to be read with `fetch`: one at once, one when a watched object changes (at
 * most one per second), and one every five seconds for telemetry. On each, a visible page fetches its views again.
 * A recording sends only the first. If the stream ends, the page shows that it is disconnected, and retries.
 */
export const UPDATES_PATH = '/api/updates';

/** One line of {@link UPDATES_PATH}. */
export interface Update {
  readonly cause: 'connected' | 'objects' | 'timer';
}

/** The files of the page by URL path; `/` is the document. Its policy allows neither inline scripts nor inline styles. */
export type Assets = ReadonlyMap<
  string,
  { readonly contentType: string; readonly body: Uint8Array | string }
>;
