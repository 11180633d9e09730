using System.Collections.Immutable;
using System.CommandLine;
using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Raft.Actors.Transport.Identity;
using Raft.Commands.Certificates;

namespace Raft.Commands;

/// <summary>
/// The <c>certificates</c> command: creates a group's certificate authority (CA), and a certificate for each server and
/// client. Existing certificates are overwritten only with <c>--renew</c>.
/// </summary>
internal static class CertificatesCommand
{
    private const int DefaultDays = 365;

    public static CliCommand Create()
    {
        var outputDirectory = CommandHelpers.NonEmpty<string>("--out", "The output directory");
        var authority = CommandHelpers.NonEmpty<string>(
            "--authority", "Store the certificate authority's private key in this separate directory");
        var servers = CommandHelpers.NonEmpty<string[]>("--servers", "n1=HOST,n2=HOST+ADDRESS,...");
        var clients = CommandHelpers.NonEmpty<string[]>("--clients", "app=HOST,...");
        var groups = CommandHelpers.NonEmpty<string[]>(
            "--group", "The groups that the certificates are valid for: kv,locks,... Default: kv");
        var days = CommandHelpers.Number("--days", $"Validity period in days. Default: {DefaultDays}", 1, 3650);
        var renew = new Option<bool>("--renew")
        {
            Description = "Replace the existing certificates of the named servers and clients",
        };
        var command = new CliCommand("certificates", "Create the group's certificate authority and any missing certificates")
        {
            outputDirectory, authority, servers, clients, groups, days, renew,
        };
        return command.WithAction(parsed =>
        {
            var owners = Owners(parsed.All(servers), parsed.All(clients));
            if (parsed.GetValue(outputDirectory) is not { } directory || owners.IsEmpty)
            {
                throw new UsageException(
                    "certificates needs --out DIR, and --servers n1=host1,n2=host2,… or --clients app=host,…; each host is a "
                    + "name or address at which peers reach that server or client");
            }

            var arguments = new Arguments(
                directory,
                parsed.GetValue(authority) ?? Path.Combine(directory, "authority"),
                Groups(parsed.All(groups)),
                owners,
                (int)(parsed.GetValue(days) ?? DefaultDays),
                parsed.GetValue(renew));
            return RunAsync(arguments, parsed.Output(), parsed.Error());
        });
    }

    private static ImmutableArray<string> Groups(string[] lists) =>
    [
        .. lists.SelectMany(static list => list.Split(',', StringSplitOptions.TrimEntries)).Distinct().DefaultIfEmpty("kv")
            .Select(static name => ServerId.IsValid(name) ? name : throw new UsageException(
                $"--group '{name}' is not a valid group name; use 1 to {ServerId.MaxLength} characters from A-Z a-z 0-9 . _ -")),
    ];

    private static ImmutableArray<CertificateOwner> Owners(string[] servers, string[] clients)
    {
        try
        {
            ImmutableArray<CertificateOwner> owners =
            [
                .. servers.SelectMany(static text => CertificateOwner.Parse("--servers", text, isServer: true)),
                .. clients.SelectMany(static text => CertificateOwner.Parse("--clients", text, isServer: false)),
            ];
            var names = owners.GroupBy(static owner => owner.Name, StringComparer.OrdinalIgnoreCase);
            return names.FirstOrDefault(static sameName => sameName.Count() > 1) is { } duplicate
                ? throw new UsageException($"'{duplicate.Key}' is named twice; give each server and client a unique name")
                : owners;
        }
        catch (FormatException exception)
        {
            throw new UsageException(exception.Message, exception);
        }
    }

    /// <summary>Issues the missing certificates, and reports those that already exist.</summary>
    private static async Task<int> RunAsync(Arguments arguments, TextWriter output, TextWriter error)
    {
        try
        {
            var now = DateTimeOffset.UtcNow;
            var directory = new CertificateDirectory(arguments.Directory, arguments.AuthorityDirectory);
            using var authority = directory.LoadOrCreateAuthority(
                () => CertificateIssuer.CreateAuthority(arguments.Groups[0], now), out var isNew);
            if (isNew)
            {
                await output.WriteLineAsync(
                    $"created the certificate authority of group {string.Join(" and ", arguments.Groups)}; back up "
                    + $"{arguments.AuthorityDirectory}, and do not copy it to the servers");
            }
            else
            {
                directory.RequireSameCluster(arguments.Owners.RemoveAll(static owner => !owner.IsServer));
            }

            foreach (var owner in arguments.Owners)
            {
                if (directory.HasCertificate(owner) && !arguments.Renew)
                {
                    var missing = string.Join(
                        ", ", arguments.Groups.Where(group => !IsValidForGroup(directory.PfxPath(owner), group, owner)));
                    await output.WriteLineAsync(
                        $"{owner.Name} already has a certificate ({directory.PfxPath(owner)}), which was kept"
                        + (missing.Length > 0 ? $" and is not valid for {missing}" : "")
                        + "; --renew replaces it");
                    continue;
                }

                using var certificate = CertificateIssuer.Sign(authority, arguments.Groups, owner, arguments.Days, now);
                directory.Write(owner, certificate);
                await output.WriteLineAsync(string.Create(
                    CultureInfo.InvariantCulture,
                    $"created {directory.PfxPath(owner)}: {string.Join(", ", arguments.Groups.Select(owner.Uri))}, for "
                    + $"{string.Join(", ", owner.Hosts)}, valid until {certificate.NotAfter.ToUniversalTime():yyyy-MM-dd}"));
            }

            await output.WriteLineAsync(
                $"give each server and client its own directory and {directory.AuthorityFile}: Raft__Tls__Certificate=…/n1.pfx "
                + "Raft__Tls__Authority=…/authority.pem (docs/operations/security.md, Certificates)");
            return ExitCode.Success;
        }
        catch (CryptographicException exception)
        {
            await error.WriteLineAsync(OneLine.Of(exception.Message));
            return ExitCode.Failure;
        }
    }

    private static bool IsValidForGroup(string file, string group, CertificateOwner owner)
    {
        using var certificate = X509CertificateLoader.LoadPkcs12FromFile(file, password: null);
        var holder = CertificateIdentity.Of(certificate, []);
        return (owner.IsServer ? holder.Servers : holder.Clients).Contains(new PrincipalName(group, owner.Name));
    }

    private sealed record Arguments(
        string Directory,
        string AuthorityDirectory,
        ImmutableArray<string> Groups,
        ImmutableArray<CertificateOwner> Owners,
        int Days,
        bool Renew);
}
