import type { ReasonTexts } from '../reasons';

/** NFS and Ceph. */
export const servers: ReasonTexts = {
  NFS_NO_EXPORT: [
    "NFS-Server '{server}' hat keinen Export '{path}' (NFSv{version}): `pvesm scan nfs {server}` zeigt seine Exporte",
    "NFS 服务器 '{server}' 没有导出 '{path}' (NFSv{version})：可用 `pvesm scan nfs {server}` 查看",
    "сервер NFS '{server}' не має експорту '{path}' (NFSv{version}): список дає `pvesm scan nfs {server}`",
  ],
  NFS_DENIED: [
    "NFS-Server '{server}' verweigert diesem Knoten den Export '{path}' (NFSv{version}): dessen Client-Liste prüfen",
    "NFS 服务器 '{server}' 拒绝此节点访问 '{path}' (NFSv{version})：请检查该导出的客户端列表",
    "сервер NFS '{server}' не дає цьому вузлу доступу до '{path}' (NFSv{version}): перевірте список клієнтів експорту",
  ],
  NFS_HANGS: [
    "NFS-Server '{server}' ({address}, Port {port}) nimmt Verbindungen an, antwortet für '{path}' aber nicht binnen {seconds} s: er hängt oder ist überlastet; Server prüfen",
    "NFS 服务器 '{server}'（{address}，端口 {port}）接受连接，但 '{path}' 在 {seconds} 秒内无响应：已挂起或过载；请检查服务器",
    "сервер NFS '{server}' ({address}, порт {port}) приймає з’єднання, але не відповідає для '{path}' за {seconds} с: він завис або перевантажений; перевірте сервер",
  ],
  NFS_SILENT: [
    "NFS-Server '{server}' ({address}) antwortet für '{path}' nicht binnen {seconds} s: er ist aus oder hängt, oder das Netz ist gestört; Server prüfen",
    "NFS 服务器 '{server}'（{address}）的 '{path}' 在 {seconds} 秒内无响应：已宕机、挂起或网络中断；请检查服务器",
    "сервер NFS '{server}' ({address}) не відповідає для '{path}' за {seconds} с: він вимкнений чи завис або немає мережі; перевірте сервер",
  ],
  NFS_PORT_SILENT: [
    "NFS-Server '{server}' ({address}) antwortet auf Port {port} ({text}) nicht binnen {seconds} s: Server, Netz und Firewalls prüfen",
    "NFS 服务器 '{server}'（{address}）的端口 {port}（{text}）在 {seconds} 秒内无响应：请检查服务器、网络和防火墙",
    "сервер NFS '{server}' ({address}) не відповідає на порту {port} ({text}) за {seconds} с: перевірте сервер, мережу та брандмауери",
  ],
  NFS_PORT_CLOSED: [
    "NFS-Server '{server}' ({address}) lehnt Verbindungen auf Port {port} ({text}) ab: prüfen, ob sein NFS-Dienst läuft",
    "NFS 服务器 '{server}'（{address}）拒绝端口 {port}（{text}）的连接：请检查 NFS 服务是否运行",
    "сервер NFS '{server}' ({address}) відхиляє з’єднання на порту {port} ({text}): перевірте, чи працює служба NFS",
  ],
  NFS_UNREACHABLE: [
    "keine Verbindung zum NFS-Server '{server}' ({address}), Port {port} ({text}): {reason}",
    "无法连接 NFS 服务器 '{server}'（{address}）的端口 {port}（{text}）：{reason}",
    "немає з’єднання із сервером NFS '{server}' ({address}), порт {port} ({text}): {reason}",
  ],
  NFS_UNRESOLVED: [
    "NFS-Server '{server}' lässt sich nicht auflösen: {reason}",
    "无法解析 NFS 服务器 '{server}'：{reason}",
    "не вдається визначити адресу сервера NFS '{server}': {reason}",
  ],
  NFS_NO_HELPER: [
    '/sbin/mount.nfs fehlt: nfs-common installieren',
    '缺少 /sbin/mount.nfs：请安装 nfs-common',
    'немає /sbin/mount.nfs: встановіть nfs-common',
  ],
  CEPH_CONNECT_FAILED: [
    'keine Verbindung zum Ceph-Cluster als client.{user}: {reason}',
    '无法以 client.{user} 连接 Ceph 集群：{reason}',
    'не вдається з’єднатися з кластером Ceph як client.{user}: {reason}',
  ],
  CEPH_READ_FAILED: [
    "Pool '{pool}' ist nicht lesbar: {reason}",
    "无法读取存储池 '{pool}'：{reason}",
    "не вдається прочитати пул '{pool}': {reason}",
  ],
  CEPH_READ_TIMEOUT: [
    "Pool '{pool}' war nicht binnen {seconds} s lesbar: {reason}",
    "未能在 {seconds} 秒内读取存储池 '{pool}'：{reason}",
    "не вдалося прочитати пул '{pool}' за {seconds} с: {reason}",
  ],
  CEPH_NO_POOL: [
    "der Ceph-Cluster hat keinen Pool '{pool}'",
    "Ceph 集群中没有存储池 '{pool}'",
    "у кластері Ceph немає пулу '{pool}'",
  ],
  CEPH_POOL_OF_OTHERS: [
    "Pool '{pool}' ist für {application}, nicht für rbd",
    "存储池 '{pool}' 用于 {application}，而非 rbd",
    "пул '{pool}' призначено для {application}, а не для rbd",
  ],
  CEPH_NO_DIRECTORY: [
    "das Ceph-Dateisystem hat kein Verzeichnis '{path}'",
    "Ceph 文件系统中没有目录 '{path}'",
    "у файловій системі Ceph немає каталогу '{path}'",
  ],
  CEPH_NO_FILE_SYSTEM: [
    "der Ceph-Cluster hat kein Dateisystem '{name}'; vorhanden: {text}",
    "Ceph 集群中没有文件系统 '{name}'；现有：{text}",
    "у кластері Ceph немає файлової системи '{name}'; є: {text}",
  ],
  CEPH_NO_MONITOR: [
    'kein Monitor antwortet{text}',
    '没有监视器响应{text}',
    'жоден монітор не відповідає{text}',
  ],
  CEPH_NO_QUORUM: [
    'kein Quorum: {count} von {total} Monitoren antworten, bedienen aber keine Clients',
    '未达法定票数：{count}/{total} 个监视器有响应，但不提供服务',
    'немає кворуму: відповідають {count} з {total} моніторів, але клієнтів не обслуговують',
  ],
  CEPH_OSD_DOWN: [
    'OSD ausgefallen: {count} von {total} OSDs laufen',
    'OSD 故障：{count}/{total} 个 OSD 在线',
    'збій OSD: працюють {count} з {total}',
  ],
  CEPH_FULL: [
    'der Cluster ist voll und lehnt womöglich auch das Löschen ab; OSDs hinzufügen',
    '集群已满，可能连删除也会被拒绝；请添加 OSD',
    'кластер заповнено, він може відхиляти й вилучення; додайте OSD',
  ],
  CEPH_MDS_DOWN: [
    "kein Metadatenserver des Dateisystems '{name}' ist aktiv",
    "文件系统 '{name}' 没有活动的元数据服务器",
    "немає активного сервера метаданих файлової системи '{name}'",
  ],
  CEPH_DENIED: [
    'keine Berechtigung, nötig ist {text}: client.{user} braucht einen dem Cluster bekannten Schlüssel und die Caps {value}',
    '权限不够，需要 {text}：client.{user} 必须有集群认可的密钥及权限 {value}',
    'відмовлено в доступі, потрібно {text}: client.{user} повинен мати відомий кластеру ключ і права {value}',
  ],
};
