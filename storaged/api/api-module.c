/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "access/login.h"
#include "api/api-module.h"
#include "api/route.h"

extern const Route schema_routes[];   /* schema-api.c */
extern const Route storage_routes[];  /* storage-api.c */
extern const Route node_routes[];     /* node-api.c */
extern const Route content_routes[];  /* content-api.c */
extern const Route volume_routes[];   /* volume-api.c */
extern const Route task_routes[];     /* task-api.c */
extern const Route scan_routes[];     /* scan-api.c */
extern const Route config_routes[];   /* config-api.c */
extern const Route action_routes[];   /* action-api.c */
extern const Route cluster_routes[];  /* cluster-api.c */
extern const Route cert_routes[];     /* cert-api.c */
extern const Route login_routes[];    /* login-api.c */
extern const Route realm_routes[];    /* realm-api.c */
extern const Route tfa_routes[];      /* tfa-api.c */
extern const Route user_routes[];     /* user-api.c */
extern const Route token_routes[];    /* token-api.c */
extern const Route group_routes[];    /* group-api.c */
extern const Route role_routes[];     /* role-api.c */
extern const Route acl_routes[];      /* acl-api.c */
extern const Route pool_routes[];     /* pool-api.c */
extern const Route machine_routes[];  /* machine-api.c */
extern const Route transfer_routes[]; /* transfer-api.c */
extern const Route download_routes[]; /* download-api.c */
extern const Route chain_routes[];    /* chain-api.c */
extern const Route daemon_routes[];   /* daemon-api.c */

const Module api_module = {
        .name = "api",
        .routes = MODULE_ROUTES(schema_routes, storage_routes, node_routes, content_routes, volume_routes, task_routes,
                                scan_routes, config_routes, action_routes, cluster_routes, cert_routes, login_routes,
                                realm_routes, tfa_routes, user_routes, token_routes, group_routes, role_routes,
                                acl_routes, pool_routes, machine_routes, transfer_routes, download_routes, chain_routes,
                                daemon_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(&login_key_background_task),
};
