// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { proxyFor } from '../../../../../src/kubernetes/client/transport/proxy-variables.ts';

const SERVER = 'https://api.example.com:6443';
const PROXY = 'http://proxy:3128';

describe('proxyFor', () => {
  it.each([
    [SERVER, {}, undefined],
    [SERVER, { HTTPS_PROXY: PROXY }, PROXY],
    [SERVER, { https_proxy: 'proxy:3128' }, PROXY],
    [SERVER, { HTTP_PROXY: PROXY }, undefined],
    ['http://api.example.com', { HTTP_PROXY: PROXY }, PROXY],
    ['https://127.0.0.1:6443', { HTTPS_PROXY: PROXY }, undefined],
    ['https://[::1]:6443', { HTTPS_PROXY: PROXY }, undefined],
    ['https://localhost', { HTTPS_PROXY: PROXY }, undefined],
  ])('%s with %j: %s', (server, environment, proxy) => {
    expect(proxyFor(server, environment)).toBe(proxy);
  });

  it.each([
    [SERVER, '*'],
    [SERVER, 'other.com, example.com'],
    [SERVER, '.example.com'],
    [SERVER, '*.example.com'],
    [SERVER, 'API.example.com:6443'],
    ['https://10.1.2.3', '10.0.0.0/8'],
    ['https://10.1.2.3', '10.1.2.3:443'],
    ['https://[fd00::1]:6443', 'fd00::/8'],
    ['https://[fd00::1]:6443', '[fd00::1]:6443'],
  ])('%s has none with NO_PROXY=%s', (server, exempt) => {
    expect(proxyFor(server, { HTTPS_PROXY: PROXY, NO_PROXY: exempt })).toBeUndefined();
  });

  it.each([
    [SERVER, 'ample.com'],
    [SERVER, 'example.com:443'],
    ['https://example.com', '.example.com'],
    ['https://10.1.2.3', '10.0.0.0/99,192.168.0.0/16,10.1.2'],
  ])('%s has one with NO_PROXY=%s', (server, exempt) => {
    expect(proxyFor(server, { HTTPS_PROXY: PROXY, no_proxy: exempt })).toBe(PROXY);
  });
});
