import { type ClusterNode, useCluster } from '../api';
import { usePollNodes } from '../api/cluster';
import { disconnectedSince } from '../api/live';
import { clockTime } from '../i18n/format';
import { StateText } from '../parts/state';
import { useStore } from '../store';
import { t } from './texts';

function samePageOn({ name, ip = name }: ClusterNode): string {
  const url = new URL(location.href);
  url.hostname = ip.includes(':') ? `[${ip}]` : ip;
  return url.href;
}

/** What concerns every view: a lost connection, or a lost quorum. */
export function Strips() {
  const since = useStore(disconnectedSince);
  const { nodes, quorate } = useCluster();
  usePollNodes();
  const online = nodes.filter((node) => node.online);
  const node = nodes.find(({ local }) => local)?.name ?? location.hostname;
  return (
    <div role="status">
      {since !== undefined && (
        <div className="strip is-off">
          <StateText state="off">{t('disconnected', { node, time: clockTime(since) })}</StateText>
          {online
            .filter(({ local, ip }) => ip && !local)
            .slice(0, 5)
            .map((other) => (
              <a key={other.name} href={samePageOn(other)}>
                {other.name}
              </a>
            ))}
        </div>
      )}
      {since === undefined && !quorate && (
        <div className="strip is-failed">
          <StateText state="failed">{t('noQuorum', { online: online.length, n: nodes.length })}</StateText>
        </div>
      )}
    </div>
  );
}
