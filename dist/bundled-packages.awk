# SPDX-License-Identifier: GPL-2.0-or-later
# SPDX entries for the npm packages in the web interface, which reuse cannot see in the bundle.
# Input: licenses.txt (web/tools/licenses.ts), where each package's section begins with "NAME VERSION (LICENCE)".
(NR == 1 || previous ~ /^=+$/) && NF == 3 && $3 ~ /^\(.*\)$/ {
        id = "SPDXRef-npm-" ++n
        purl = $1
        sub(/^@/, "%40", purl)
        print ""
        print "PackageName: " $1
        print "SPDXID: " id
        print "PackageVersion: " $2
        print "PackageDownloadLocation: NOASSERTION"
        print "FilesAnalyzed: false"
        print "PackageLicenseConcluded: NOASSERTION"
        print "PackageLicenseDeclared: " substr($3, 2, length($3) - 2)
        print "PackageCopyrightText: NOASSERTION"
        print "ExternalRef: PACKAGE-MANAGER purl pkg:npm/" purl "@" $2
        print "Relationship: SPDXRef-DOCUMENT DESCRIBES " id
}
{ previous = $0 }
