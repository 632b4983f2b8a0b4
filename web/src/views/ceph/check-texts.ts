// What Ceph's health checks mean for guests and what to do, by their codes.
import { catalogue } from '../../i18n';
import { reasonText } from '../../i18n/reasons';
import type { Check } from './types';

const text = catalogue({
  POOL_APP_NOT_ENABLED: [
    "Guests are not affected. Ceph only can't tell what these pools are for.",
    'Gäste sind nicht betroffen. Ceph weiß nur nicht, wofür diese Pools sind.',
    '客户机不受影响。Ceph 只是不知道这些存储池的用途。',
    'Гостьових машин це не стосується. Ceph лише не знає призначення цих пулів.',
  ],
  full: [
    'Writes are blocked: guests hang until there is space. Remove volumes or snapshots, add OSDs, or raise the quota if there is one.',
    'Schreiben ist blockiert: Gäste hängen, bis Platz frei ist. Entfernen Sie Volumes oder Snapshots, ergänzen Sie OSDs oder erhöhen Sie ein vorhandenes Kontingent.',
    '写入已被阻止：客户机将挂起直到有可用空间。请移除卷或快照、添加 OSD，或提高配额（如有）。',
    'Запис заблоковано: гостьові машини зависають, доки немає місця. Вилучіть томи чи знімки, додайте OSD або збільште квоту, якщо вона є.',
  ],
  nearlyFull: [
    'Space is running out. When it has, guests hang. Remove volumes or snapshots, add OSDs, or raise the quota if there is one.',
    'Der Platz wird knapp. Ist er erschöpft, hängen Gäste. Entfernen Sie Volumes oder Snapshots, ergänzen Sie OSDs oder erhöhen Sie ein vorhandenes Kontingent.',
    '空间即将耗尽，届时客户机将挂起。请移除卷或快照、添加 OSD，或提高配额（如有）。',
    'Місце закінчується; тоді гостьові машини зависнуть. Вилучіть томи чи знімки, додайте OSD або збільште квоту, якщо вона є.',
  ],
  backfillFull: [
    "OSDs are too full to receive copies, so lost redundancy can't be restored. Remove volumes or snapshots, or add OSDs.",
    'OSDs sind zu voll für weitere Kopien, verlorene Redundanz lässt sich nicht wiederherstellen. Entfernen Sie Volumes oder Snapshots oder ergänzen Sie OSDs.',
    'OSD 太满，无法接收副本，丢失的冗余无法恢复。请移除卷或快照，或添加 OSD。',
    'OSD надто заповнені, щоб приймати копії, тож надлишковість не відновиться. Вилучіть томи чи знімки або додайте OSD.',
  ],
  AUTH_INSECURE_GLOBAL_ID_RECLAIM_ALLOWED: [
    "Old clients may connect in a way that lets them take over another client's identity (CVE-2021-20288). The repair forbids this if no client needs it.",
    'Alte Clients dürfen sich so verbinden, dass sie die Identität anderer übernehmen könnten (CVE-2021-20288). Die Reparatur verbietet das, wenn kein Client es braucht.',
    '旧客户端的连接方式可能被用来冒充其他客户端（CVE-2021-20288）。若无客户端需要，修复将禁止该方式。',
    'Старі клієнти можуть під’єднуватися так, що здатні видати себе за інших (CVE-2021-20288). Виправлення заборонить це, якщо воно нікому не потрібне.',
  ],
  AUTH_INSECURE_GLOBAL_ID_RECLAIM: [
    'These clients are too old to prove their identity. Update and restart them.',
    'Diese Clients sind zu alt, um ihre Identität nachzuweisen. Aktualisieren und starten Sie sie neu.',
    '这些客户端太旧，无法证明其身份。请更新并重启它们。',
    'Ці клієнти застарі, щоб підтвердити себе. Оновіть і перезапустіть їх.',
  ],
  MON_CLOCK_SKEW: [
    "The monitors' clocks differ, which can cost them their quorum. Synchronise them with one time server.",
    'Die Uhren der Monitore weichen ab, was das Quorum kosten kann. Gleichen Sie sie mit einem Zeitserver ab.',
    '监视器的时钟不一致，可能导致失去仲裁。请与同一时间服务器同步。',
    'Годинники моніторів розходяться, що загрожує кворуму. Синхронізуйте їх з одним сервером часу.',
  ],
  MON_DOWN: [
    'Storages work as long as more than half of the monitors are up. Start those that are down.',
    'Speicher arbeiten, solange mehr als die Hälfte der Monitore läuft. Starten Sie die ausgefallenen.',
    '只要过半监视器在线，存储即可工作。请启动已停止的监视器。',
    'Сховища працюють, доки працює понад половина моніторів. Запустіть зупинені.',
  ],
  OSD_DOWN: [
    'Their data has fewer copies. Where too few are left, guests hang. Start the OSDs, or replace their disks.',
    'Ihre Daten haben weniger Kopien. Wo zu wenige bleiben, hängen Gäste. Starten Sie die OSDs oder ersetzen Sie ihre Disks.',
    '其数据的副本变少。副本不足时客户机将挂起。请启动这些 OSD 或更换磁盘。',
    'Їхні дані мають менше копій. Де копій замало, гостьові машини зависають. Запустіть OSD або замініть диски.',
  ],
  PG_AVAILABILITY: [
    'Part of the data is not available: guests that access it hang. Start the OSDs that are down.',
    'Ein Teil der Daten ist nicht verfügbar: Gäste hängen beim Zugriff. Starten Sie die ausgefallenen OSDs.',
    '部分数据不可用：访问它的客户机将挂起。请启动已停止的 OSD。',
    'Частина даних недоступна: гостьові машини зависають під час доступу. Запустіть зупинені OSD.',
  ],
  PG_DEGRADED: [
    'Part of the data has fewer copies than it should. Ceph restores them once enough OSDs are up.',
    'Ein Teil der Daten hat zu wenige Kopien. Ceph stellt sie wieder her, sobald genug OSDs laufen.',
    '部分数据的副本数不足。有足够的 OSD 在线后 Ceph 会自动恢复。',
    'Частина даних має замало копій. Ceph відновить їх, щойно працюватиме досить OSD.',
  ],
  POOL_NO_REDUNDANCY: [
    'These pools keep only one copy: if a disk fails, data is lost. Raise the number of copies under Pools.',
    'Diese Pools halten nur eine Kopie: Fällt eine Disk aus, gehen Daten verloren. Erhöhen Sie die Zahl der Kopien unter Pools.',
    '这些存储池只有一个副本：磁盘故障即会丢失数据。请在“存储池”中增加副本数。',
    'Ці пули мають лише одну копію: відмова диска означає втрату даних. Збільште кількість копій у розділі «Пули».',
  ],
  STORAGED_BLOCKLISTED: [
    'Ceph has fenced this node: none of its storages works here. Reboot the node, so that all fenced clients end.',
    'Ceph hat diesen Knoten ausgesperrt: Keiner seiner Speicher arbeitet hier. Starten Sie den Knoten neu, damit alle ausgesperrten Clients enden.',
    'Ceph 已隔离此节点：其存储在此均不可用。请重启节点以结束所有被隔离的客户端。',
    'Ceph ізолював цей вузол: жодне його сховище тут не працює. Перезавантажте вузол, щоб завершити ізольовані клієнти.',
  ],
});

const SAME_AS: Record<string, string> = {
  POOL_FULL: 'full',
  OSD_FULL: 'full',
  POOL_NEARFULL: 'nearlyFull',
  POOL_NEAR_FULL: 'nearlyFull',
  OSD_NEARFULL: 'nearlyFull',
  POOL_BACKFILLFULL: 'backfillFull',
  OSD_BACKFILLFULL: 'backfillFull',
};

export function explain(check: Check): string {
  const key = SAME_AS[check.code] ?? check.code;
  return text.has(key) ? text(key) : `${reasonText(check.meaning)} ${check.advice}`;
}
