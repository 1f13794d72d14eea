// SPDX-License-Identifier: Apache-2.0
/** How runtimes and drivers say that a host name was not resolved. */

/** No DNS server answered. That says nothing about the name. */
export const RESOLVER_FAILED =
  /\bEAI_AGAIN\b|temporary failure in name resolution|DNS server fail(?:ure|ed)|DnsNameResolverTimeout/i;

/** The name does not exist, or the message does not say why it was not resolved. */
export const NAME_UNKNOWN =
  /\bENOTFOUND\b|\bEAI_NO(?:NAME|DATA)\b|no such host|name or service not known|name resolver error|name not resolved|UnknownHost|NameResolutionError|\bgaierror\b/i;

/** A failed lookup of a host name. */
export interface Lookup {
  /** Missing: the message does not have it. */
  readonly host?: string | undefined;
  readonly isOfResolver: boolean;
}

/** @param error the text of a span's error, in which a host is in brackets */
export const lookupOf = (error = ''): Lookup | undefined => {
  const isOfResolver = RESOLVER_FAILED.test(error);
  if (!isOfResolver && !NAME_UNKNOWN.test(error)) return undefined;
  return { host: /\(([\w.-]+)(?::\d+)?\)/.exec(error)?.[1], isOfResolver };
};
