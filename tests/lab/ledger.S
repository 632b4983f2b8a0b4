/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A guest in one boot sector whose disk shows the instant of a copy. Six times a second it writes the next number N,
 * 128 times, to the first sector of cluster N (of 128 KiB), which makes a thin disk grow. It then overwrites the last
 * cluster's first sector with the same. After a boot, it reads the numbers from 1 on, and continues after the last one.
 *
 * On the serial line it sends numbers of two bytes: first the last one that it has found, then each one that was
 * acknowledged. After an error of the disk it sends 65535 and halts.
 */
        .code16
        .intel_syntax noprefix
        .global _start
        .set    data, 0x8000
        .set    LAST, 4095 /* cluster of a disk of 512 MiB */
        .set    READ, 0x42
        .set    WRITE, 0x43

_start:
        xor     ebp, ebp /* the number */
        mov     ds, bp
        mov     es, bp
        mov     ss, bp
        mov     sp, 0x7000
        cld
        sti
search:
        inc     bp
        mov     ah, READ
        mov     bx, bp
        call    transfer
        call    point
        repe    scasd
        je      search
        dec     bp
next:
        call    report
        hlt
        hlt
        hlt
        inc     bp
        call    point
        rep     stosd
        mov     ah, WRITE
        mov     bx, bp
        call    transfer
        mov     ah, WRITE
        mov     bx, LAST
        call    transfer
        cmp     bp, LAST - 1
        jb      next
failed:
        mov     bp, 0xffff
        call    report
idle:
        hlt
        jmp     idle
point: /* prepares a string instruction for the number and the data */
        mov     eax, ebp
        mov     di, data
        mov     cx, 128
        ret
report:
        mov     ax, bp
        mov     dx, 0x3f8
        out     dx, al
        mov     al, ah
        out     dx, al
        ret
transfer: /* ah: READ or WRITE; bx: the cluster */
        mov     word ptr [sector + 1], bx
        mov     al, 0
        mov     dl, 0x80
        mov     si, offset packet
        int     0x13
        jc      failed
        ret
        .org    0x200 - 18
packet:
        .byte   16, 0
        .word   1
        .word   data, 0
sector:
        .quad   0
        .word   0xaa55
