// SPDX-License-Identifier: Apache-2.0
/** Classifies the error messages of runtimes and drivers, before they become part of a sentence. */
import type { Quote } from '../../base/domain/diagnosis/disturbance.ts';
import { classifyError } from '../../base/domain/telemetry/logs/error-classes.ts';

/** The error of a span has its host in brackets. A log line has it after the words of the failed step. An IPv6 address is no name. */
const HOST =
  /(?:(?:\bE[A-Z_]{7,11}|refused|reset|timed out|host|unreachable|resolved|known|resolution|failure|resolver error) \(|\b(?:lookup|dial tcp|ENOTFOUND|EAI_AGAIN|ECONNREFUSED|connect(?:ing|ion)? to) )(?![a-f\d]{1,4}:[a-f\d]{0,4}:[a-f\d:])([a-z\d](?:[a-z\d.-]*[a-z\d])?)/;

const REFUSED = /\bECONNREFUSED\b|connection refused/i;

/**
 * @param callee what the call is known to have gone to
 * @param isKnownDatabase it is a database, and has answered this caller before
 */
export const errorFieldsOf = (
  message = '',
  callee?: string,
  isKnownDatabase = false,
): Pick<Quote, 'errors' | 'hosts'> => {
  const errors = [...classifyError(message)];
  if (isKnownDatabase && REFUSED.test(message)) errors.push('StoppedListening');
  const hosts = [callee, HOST.exec(message)?.[1]].filter((each) => each !== undefined);
  return { ...(errors.length > 0 && { errors }), ...(hosts.length > 0 && { hosts }) };
};
