// SPDX-License-Identifier: Apache-2.0
/**
 * Health checks are no work of a service. They are quick when it is slow, pass when it fails, and fail when it starts or
 * misses a callee; at night they are all that it gets.
 */

/** Only at the top of a path: `/patients/{id}/health` is work. */
const HTTP =
  /^(?:(?:HTTP )?(?:GET|HEAD) \/?|\/)(?:(?:actuator|api|q|-)\/)?(?:health(?:[yz]|-?check)?|readyz?|readiness|livez|liveness)(?:\/(?:live|ready|liveness|readiness|started))?\/?$/i;
const GRPC = 'grpc.health.v1.Health/';

/** Tells whether the name of a span, a route or a method is that of a health check. */
export const isProbe = (name: string): boolean => HTTP.test(name) || name.includes(GRPC);
