using System.Collections.Immutable;
using System.CommandLine;
using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Raft.Actors.Model;
using Raft.Actors.Remoting.Identity;
using Raft.Host.Certificates;

namespace Raft.Host.CommandLine;

/// <summary>
/// The <c>certificates</c> command: creates a group's certificate authority (CA), and a certificate for each server and
/// client. Existing certificates are overwritten only with <c>--renew</c>.
/// </summary>
internal static class CertificatesCommand
{
    private const int DefaultDays = 365;

    public static Command Create()
    {
        var into = CommandParts.Filled<string>("--out", "The directory to write to");
        var authority = CommandParts.Filled<string>("--authority", "Keep the authority's key in this other directory");
        var servers = CommandParts.Filled<string[]>("--servers", "n1=HOST,n2=HOST+ADDRESS,...");
        var clients = CommandParts.Filled<string[]>("--clients", "app=HOST,...");
        var groups = CommandParts.Filled<string[]>("--group", "The groups in which they are: kv,locks,... Default: kv");
        var days = CommandParts.Number("--days", $"For how many days they are valid. Default: {DefaultDays}", 1, 3650);
        var renew = new Option<bool>("--renew") { Description = "Replace the certificates that you name" };
        var command = new Command("certificates", "Make the group's authority, and the certificates that are missing")
        {
            into, authority, servers, clients, groups, days, renew,
        };
        return command.Does(parsed =>
        {
            var owners = Owners(parsed.All(servers), parsed.All(clients));
            if (parsed.GetValue(into) is not { } directory || owners.IsEmpty)
            {
                throw new UsageException(
                    "certificates needs --out DIR, and --servers n1=host1,n2=host2,… or --clients app=host,…; "
                    + "the hosts are the names or addresses by which the others reach them");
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
                $"--group '{name}' is not a group's name; use 1 to {ServerId.MaxLength} characters out of A-Z a-z 0-9 . _ -")),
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
            return names.FirstOrDefault(static same => same.Count() > 1) is { } twice
                ? throw new UsageException($"'{twice.Key}' is named twice; give each server and client a name of its own")
                : owners;
        }
        catch (FormatException wrong)
        {
            throw new UsageException(wrong.Message, wrong);
        }
    }

    /// <summary>Issues the missing certificates, and reports those that already exist.</summary>
    private static async Task<int> RunAsync(Arguments arguments, TextWriter output, TextWriter error)
    {
        try
        {
            var now = DateTimeOffset.UtcNow;
            var directory = new CertificateDirectory(arguments.Directory, arguments.AuthorityDirectory);
            using var authority = directory.Authority(() => CertificateMaker.Authority(arguments.Groups[0], now), out var isNew);
            if (isNew)
            {
                await output.WriteLineAsync(
                    $"made the authority of group {string.Join(" and ", arguments.Groups)}; "
                    + $"keep {arguments.AuthorityDirectory} away from the servers, and back it up");
            }

            foreach (var owner in arguments.Owners)
            {
                if (directory.Has(owner) && !arguments.Renew)
                {
                    var missing = string.Join(", ", arguments.Groups.Where(group => !Names(directory.Pfx(owner), group, owner)));
                    await output.WriteLineAsync(
                        $"{owner.Name} already has a certificate ({directory.Pfx(owner)}), which stays"
                        + (missing.Length > 0 ? $" and does not name it in {missing}" : "")
                        + "; --renew makes a new one");
                    continue;
                }

                using var certificate = CertificateMaker.Sign(authority, arguments.Groups, owner, arguments.Days, now);
                directory.Write(owner, certificate);
                await output.WriteLineAsync(string.Create(
                    CultureInfo.InvariantCulture,
                    $"made {directory.Pfx(owner)}: {string.Join(", ", arguments.Groups.Select(owner.Uri))}, "
                    + $"for {string.Join(", ", owner.Hosts)}, "
                    + $"until {certificate.NotAfter.ToUniversalTime():yyyy-MM-dd}"));
            }

            await output.WriteLineAsync(
                $"give each its own directory and {directory.AuthorityFile}: "
                + "RAFT_TLS_CERTIFICATE=…/n1.pfx RAFT_TLS_AUTHORITY=…/authority.pem (docs/protect.md, Certificates)");
            return ExitCode.Success;
        }
        catch (CryptographicException refused)
        {
            await error.WriteLineAsync(OneLine.Of(refused.Message));
            return ExitCode.Failure;
        }
    }

    private static bool Names(string file, string group, CertificateOwner owner)
    {
        using var certificate = X509CertificateLoader.LoadPkcs12FromFile(file, password: null);
        var holder = CertificateHolder.Of(certificate, []);
        return (owner.IsServer ? holder.Servers : holder.Clients).Contains(new HolderName(group, owner.Name));
    }

    private sealed record Arguments(
        string Directory,
        string AuthorityDirectory,
        ImmutableArray<string> Groups,
        ImmutableArray<CertificateOwner> Owners,
        int Days,
        bool Renew);
}
