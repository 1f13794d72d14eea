// SPDX-License-Identifier: Apache-2.0
/**
 * Recognizes health checks, which are not a service's work. They are fast when it is slow, pass when it fails, and fail
 * when it starts or lacks a dependency. At night they may be its only requests.
 */

/** Only at the start of a path: `/patients/{id}/health` is work. */
const HTTP =
  /^(?:(?:HTTP )?(?:GET|HEAD) \/?|\/)(?:(?:actuator|api|q|-)\/)?(?:health(?:[yz]|-?check)?|readyz?|readiness|livez|liveness)(?:\/(?:live|ready|liveness|readiness|started))?\/?$/i;
/** Spring Boot reports all its health groups as `/actuator/health/**`. */
const SPRING = /\/actuator\/health(?:\/|$)/;
const GRPC = 'grpc.health.v1.Health/';
/** `{id}`, `<int:id>`, `:id`, `*` */
const PLACEHOLDER = /[{<*]|^:/;

/** True when a span name, route or method is a common one for health checks. */
export const isProbe = (name: string): boolean =>
  HTTP.test(name) || SPRING.test(name) || name.includes(GRPC);

const segmentsOf = (path: string): string[] => path.split('/').filter((each) => each !== '');

/** True when a route, such as `/status/<code>` or Django's `health/`, matches a path. */
export const servesPath = (route: string, path: string): boolean => {
  const [pattern, segments] = [segmentsOf(route.replace(/^\^|\$$/g, '')), segmentsOf(path)];
  const takesRest = pattern.at(-1)?.includes('*') === true && segments.length >= pattern.length - 1;
  if (route === '' || (!takesRest && pattern.length !== segments.length)) return false;
  return pattern.every((part, at) => part === segments[at] || PLACEHOLDER.test(part));
};
