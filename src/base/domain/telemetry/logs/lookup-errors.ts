// SPDX-License-Identifier: Apache-2.0
/** How runtimes and drivers say that a host name was not resolved. */

/** No DNS server answered. That says nothing about the name. */
export const RESOLVER_FAILED =
  /\bEAI_AGAIN\b|temporary failure in name resolution|DNS server fail(?:ure|ed)|DnsNameResolverTimeout/i;

/** The name does not exist, or the message does not say why it was not resolved. */
export const NAME_UNKNOWN =
  /\bENOTFOUND\b|\bEAI_NO(?:NAME|DATA)\b|no such host|name or service not known|name resolver error|name not resolved|UnknownHost|NameResolutionError|\bgaierror\b/i;

/** Go and c-ares report a DNS server that does not answer like any other failed connection. */
export const DNS_SERVER_FAULT =
  /\blookup \S+(?: on \S+)?: (?:[^\n]{0,160}: )?(?:i\/o timeout|server misbehaving|connection refused|no route to host)|(?:contact(?:ing)?|reach) DNS servers?|\bSERVFAIL\b|getaddrinfo: try again/i;

/** Further words for a failed lookup, which the error of a span replaces with "name not resolved". */
export const NOT_RESOLVED =
  /(?:name|DNS) resolution failed|(?:unable to|could not|couldn't) resolve host|failed to (?:resolve '|lookup address)|could not translate host name|name does not resolve|nodename nor servname|\.UnknownHostException\b/i;

/** A failed lookup of a host name. */
export interface Lookup {
  /** Missing if the message does not name the host. */
  readonly host?: string | undefined;
  readonly hasResolverFailed: boolean;
}

/**
 * Returns the failed lookup that an error reports, if any.
 * @param error the text of a span's error, which has the host in parentheses
 */
export const lookupOf = (error = ''): Lookup | undefined => {
  const hasResolverFailed = RESOLVER_FAILED.test(error);
  if (!hasResolverFailed && !NAME_UNKNOWN.test(error)) return undefined;
  return { host: /\(([\w.-]+)(?::\d+)?\)/.exec(error)?.[1], hasResolverFailed };
};
