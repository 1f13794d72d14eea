// SPDX-License-Identifier: Apache-2.0
//   frontend ─► checkout ─► orders ─► inventory ─► PostgreSQL
//      └───────────┴─► catalog

/** Where every service listens. */
export const PORT = 8080;

/** Where a service finds the ConfigMap of its name. */
export const SETTINGS = '/settings';

/** For each route what it calls, in order. Whoever is nearer to the customer waits longer. */
export const SERVICES = {
  frontend: {
    timeoutMs: 2_500,
    routes: { '/buy': ['checkout/checkout'], '/browse': ['catalog/product'] },
  },
  checkout: { timeoutMs: 2_000, routes: { '/checkout': ['catalog/product', 'orders/order'] } },
  orders: { timeoutMs: 1_500, routes: { '/order': ['inventory/stock'] } },
  inventory: { timeoutMs: 1_000, routes: { '/stock': ['postgres'] } },
  catalog: { timeoutMs: 1_000, routes: { '/product': [] } },
} as const;

/** Name of a service, and of its Deployment. */
export type ServiceName = keyof typeof SERVICES;

/** What is wrong with a program; nothing by default. */
export interface Defect {
  /** Its own work takes so much longer. */
  readonly workMs?: number;
  /** Requests take so long to reach it, as on a slow link. */
  readonly linkMs?: number;
  /** Share of the requests that end in an exception. */
  readonly failing?: number;
  /** It makes its last call so many times. */
  readonly repeats?: number;
  /** Its statement waits in the database, and holds a connection meanwhile. */
  readonly asksSupplier?: boolean;
  /** It refuses callers that send another one. They read theirs from PASSWORD, when they start. */
  readonly password?: string;
  /** It stands still for so long. */
  readonly frozenMs?: number;
  /** It ends so long after each start. */
  readonly crashesAfterMs?: number;
}
