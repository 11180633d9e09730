using System.Globalization;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Raft.Actors.Transport.Tls;

/// <summary>Explains why a peer's certificate was rejected, in terms that an operator can act on.</summary>
internal static class CertificateProblem
{
    /// <summary>Describes a certificate's validation errors; returns null if there are none.</summary>
    /// <param name="certificate">The peer's certificate.</param>
    /// <param name="chain">The status of its chain.</param>
    /// <param name="errors">The errors to report, excluding those that the settings ignore.</param>
    /// <param name="host">The host that this side connected to; null for an inbound connection.</param>
    /// <param name="now">The current time.</param>
    /// <param name="pinnedBy">
    /// The name of the setting that lists the trusted CAs; null if the machine's trust store is used.
    /// </param>
    public static string? Describe(
        X509Certificate2? certificate,
        X509ChainStatusFlags chain,
        SslPolicyErrors errors,
        string? host,
        DateTimeOffset now,
        string? pinnedBy = null)
    {
        if (errors == SslPolicyErrors.None)
        {
            return null;
        }

        if (certificate is null || errors.HasFlag(SslPolicyErrors.RemoteCertificateNotAvailable))
        {
            return "it presented no certificate";
        }

        var problems = new List<string>();
        if (errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors))
        {
            problems.AddRange(DescribeChainErrors(certificate, chain, now, pinnedBy));
        }

        if (errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch))
        {
            problems.Add($"has the wrong host name: it is valid for {FormatHostNames(certificate)}, not for '{host}'");
        }

        return $"its certificate ({certificate.Subject}) {string.Join("; and it ", problems)}";
    }

    /// <summary>Combines all status flags of a chain.</summary>
    public static X509ChainStatusFlags StatusOf(X509Chain? chain) =>
        chain?.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, static (all, status) => all | status.Status)
        ?? X509ChainStatusFlags.NoError;

    /// <summary>Formats a time in UTC, as in other log messages.</summary>
    public static string FormatTime(DateTime time) =>
        time.ToUniversalTime().ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture);

    private static IEnumerable<string> DescribeChainErrors(
        X509Certificate2 certificate, X509ChainStatusFlags chain, DateTimeOffset now, string? pinnedBy)
    {
        const X509ChainStatusFlags unknown = X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.PartialChain;
        const X509ChainStatusFlags time = X509ChainStatusFlags.NotTimeValid;
        if ((chain & time) != 0)
        {
            yield return certificate.NotAfter < now ? $"expired at {FormatTime(certificate.NotAfter)}"
                : certificate.NotBefore > now ? $"is not valid before {FormatTime(certificate.NotBefore)}"
                : $"has an issuer ({certificate.Issuer}) whose own certificate has expired or is not valid yet";
        }

        if ((chain & unknown) != 0)
        {
            yield return certificate.Subject == certificate.Issuer
                ? $"is self-signed, and {(pinnedBy is null ? "this machine does not trust it" : $"{pinnedBy} does not hold it")}"
                : $"has an unknown issuer: {(pinnedBy is null ? "this machine does not trust" : $"{pinnedBy} does not hold")} "
                    + $"'{certificate.Issuer}', or an intermediate certificate is missing";
        }

        var otherErrors = chain & ~(unknown | time);
        if (otherErrors != 0 || chain == 0)
        {
            yield return $"is not accepted by this machine ({(otherErrors == 0 ? "no reason given" : otherErrors)})";
        }
    }

    private static string FormatHostNames(X509Certificate2 certificate)
    {
        var names = certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
            .SelectMany(static extension => extension.EnumerateDnsNames()
                .Concat(extension.EnumerateIPAddresses().Select(static ip => ip.ToString())))
            .Select(static name => $"'{name}'")
            .ToArray();
        return names.Length > 0
            ? string.Join(", ", names)
            : $"'{certificate.GetNameInfo(X509NameType.DnsName, forIssuer: false)}'";
    }
}
