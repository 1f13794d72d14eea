// SPDX-License-Identifier: Apache-2.0
/**
 * The API server as the controllers see it: one request, one reply, and no types of a client library. In production the
 * requests go through the Kubernetes client; in tests on a virtual clock, a model answers them. Every request ends in
 * one of four replies, including `unknown`, so callers never have to catch an exception.
 */
import type { EventReason } from '../reasons/events.ts';

/** The name under which the API server lists our writes in `metadata.managedFields`. */
export const FIELD_MANAGER = 'homeostat';

/** One request to the API server. */
export interface ApiRequest {
  readonly verb: 'get' | 'list' | 'create' | 'patch' | 'delete';
  /** API group, empty for the core group. */
  readonly group: string;
  readonly version: string;
  /** Plural resource name, for example `pods`. If empty, the request lists the resources of the API version. */
  readonly resource: string;
  /** Absent for cluster-scoped resources, and for a list over all namespaces. */
  readonly namespace?: string;
  /** Absent for `list` and for `create` of a main resource. */
  readonly name?: string;
  readonly subresource?: 'status' | 'scale' | 'resize' | 'eviction';
  readonly body?: unknown;
  /** For `patch`: merge (RFC 7396) or json (RFC 6902). */
  readonly patchType?: 'merge' | 'json';
  /** Adds `dryRun=All`: the server validates and admits the request, but persists nothing. */
  readonly dryRun?: boolean;
  /** The body may hold passwords, so a refusal is cut off where it could quote them. */
  readonly isConfidential?: boolean;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
  /** For `list`: keeps the fields that are otherwise dropped from the items, such as templates. */
  readonly isWhole?: boolean;
}

/** The outcome of a request. */
export type ApiReply =
  /** 2xx; a body that is a Status with `status: Failure` is `refused` instead. */
  | { readonly kind: 'ok'; readonly status: number; readonly body: unknown }
  /** The server answered that it did not carry out the request. */
  | {
      readonly kind: 'refused';
      readonly status: number;
      /** `reason` of the returned Status, for example `AlreadyExists`; empty when there is none. */
      readonly reason: string;
      readonly message: string;
      readonly retryAfterMs: number | null;
    }
  /** The reply was lost, so the request may have been carried out. Read the object before doing anything else. */
  | { readonly kind: 'unknown'; readonly message: string }
  /** The request certainly never reached the server: there was no connection, or this process was not allowed to write. */
  | { readonly kind: 'notSent'; readonly message: string };

/** Sends requests. */
export interface ClusterPort {
  /** Never rejects: every failure is a reply. */
  send(request: ApiRequest, signal?: AbortSignal): Promise<ApiReply>;
}

/** Whether this process may act now. */
export interface Leadership {
  readonly identity: string;
  readonly leaseName: string;
  /** The chart's name for the objects that all shards share. If absent, it is the name of the Lease. */
  readonly installation?: string;
  /** The number of the current leadership term, or `null` if this process does not lead. A shard has one per namespace. */
  epoch(namespace?: string): number | null;
  /** True within 7/15 of the lease duration after the last renewal was sent, and if the shard owns the namespace. */
  mayWrite(namespace?: string): boolean;
  /** Only for a shard. Call it before a namespace can have an epoch, and again if the namespace still has none. */
  enter?(namespace: string): Promise<void>;
}

/** Reports decisions to users, as Kubernetes Events on the object concerned. */
export interface EventSink {
  /** Never blocks and never throws; bounded and de-duplicated behind this interface. */
  emit(event: {
    readonly type: 'Normal' | 'Warning';
    readonly reason: EventReason;
    readonly action: string;
    /** At most 1024 characters; no secrets, no raw telemetry text. */
    readonly note: string;
    readonly regarding: {
      readonly apiVersion: string;
      readonly kind: string;
      readonly namespace: string;
      readonly name: string;
      readonly uid: string;
    };
    /** The object with the details. Events with different `resourceVersion`s are not merged as repeats. */
    readonly related?: Readonly<
      Record<'apiVersion' | 'kind' | 'namespace' | 'name' | 'uid', string>
    > & { readonly resourceVersion?: string };
  }): void;
}
