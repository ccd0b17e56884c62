import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';

export const ROLE = 'arn:aws:iam::123456789012:role/shop-web';
const AGENT_KEY = 'AKIAOFTHEAGENT';

/** An STS on loopback that lets one key assume one role. It refuses any other request unless a session of that role signs it. */
export async function startSts(sessionSeconds: number) {
  const sessions = new Map<string, { name: string; token: string; expires: number }>();
  const calls: { key: string; session: string; at: number }[] = [];
  const state = { isDown: false };
  const server = createServer(async (request, response) => {
    const query = new URLSearchParams(await text(request));
    const key = /Credential=(\w+)/.exec(request.headers.authorization ?? '')?.[1] ?? '';
    const answer = (status: number, xml: string) => response.writeHead(status, { 'content-type': 'text/xml' }).end(xml);
    const refuse = (status: number, code: string) =>
      answer(status, `<ErrorResponse><Error><Code>${code}</Code><Message>${code}</Message></Error></ErrorResponse>`);
    if (query.get('Action') !== 'AssumeRole') {
      const session = sessions.get(key);
      const isValid = session && session.token === request.headers['x-amz-security-token'];
      if (!isValid || session.expires <= Date.now()) return refuse(403, 'ExpiredToken');
      calls.push({ key, session: session.name, at: Date.now() });
      return answer(200, '<SendMessageResponse><SendMessageResult/></SendMessageResponse>');
    }
    const name = query.get('RoleSessionName') ?? '';
    if (state.isDown) return refuse(503, 'ServiceUnavailable');
    if (!/^[\w+=,.@-]{2,64}$/.test(name) || Number(query.get('DurationSeconds')) > 3_600)
      return refuse(400, 'ValidationError');
    if (key !== AGENT_KEY || query.get('RoleArn') !== ROLE) return refuse(403, 'AccessDenied');
    const id = `ASIA${sessions.size}`;
    const session = { name, token: `hidden-token-${id}`, expires: Date.now() + sessionSeconds * 1000 };
    sessions.set(id, session);
    const fields = `<AccessKeyId>${id}</AccessKeyId><SecretAccessKey>hidden-key-${id}</SecretAccessKey><SessionToken>${session.token}</SessionToken><Expiration>${new Date(session.expires).toISOString()}</Expiration>`;
    return answer(
      200,
      `<AssumeRoleResponse><AssumeRoleResult><Credentials>${fields}</Credentials></AssumeRoleResult></AssumeRoleResponse>`,
    );
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const credentials = { accessKeyId: AGENT_KEY, secretAccessKey: 'hidden-key-of-the-agent' };
  const config = { endpoint: url, region: 'eu-north-1', credentials };
  return { url, config, sessions, calls, state, stop: () => void server.close().closeAllConnections() };
}
