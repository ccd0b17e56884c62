import { join } from 'node:path';
import { installedPackages } from '../command.ts';
import type { Part } from '../part.ts';

/** The simulated clouds and Berth's requests beside the clients that Google, Microsoft and AWS publish. */
export const part: Part = {
  name: 'clouds',
  beside: 'the clients of Google, Microsoft and AWS',
  needs: [{ name: 'npm', proof: ['npm', '--version'] }],
  async start(progress) {
    const folder = await installedPackages(join(import.meta.dirname, 'clients.json'), progress);
    // With a region to discover, Microsoft's client would ask a metadata server.
    const direct = {
      NO_PROXY: '127.0.0.1',
      no_proxy: '127.0.0.1',
      AZURE_REGIONAL_AUTHORITY_NAME: '',
      MSAL_FORCE_REGION: '',
    };
    return { env: { CLOUD_CLIENTS: folder, ...direct }, stop: async () => undefined };
  },
};
