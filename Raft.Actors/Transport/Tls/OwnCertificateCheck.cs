using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Raft.Actors.Transport.Tls;

/// <summary>The result of judging one of this process's own certificates.</summary>
/// <param name="Problem">Why peers would refuse it, as a sentence fragment; null if they would accept it.</param>
/// <param name="EarliestExpiry">The certificate of its chain that expires first.</param>
internal sealed record OwnVerdict(string? Problem, (string Subject, DateTime At) EarliestExpiry);

/// <summary>
/// Judges this process's certificate by the rules that it applies to its peers, which are assumed to have the same settings.
/// Open connections outlive a bad certificate, so it would otherwise be noticed only when they break. Thread-safe.
/// </summary>
internal sealed class OwnCertificateCheck(TlsSettings settings, IPeerPolicy? policy, TrustedAuthorities? authorities)
{
    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";
    private const string ClientAuthentication = "1.3.6.1.5.5.7.3.2";

    private static readonly ConditionalWeakTable<ActorSystem, OwnCertificateCheck> BySystem = [];

    // Nobody connects to a process that is only a client, so its certificate needs neither a host name nor server authentication.
    private ImmutableList<(string Group, ServerId Id, string Host)> _servers = [];

    /// <summary>The transport's certificate; null until it is loaded.</summary>
    public LocalCertificate? Certificate { get; set; }

    private bool ChecksChains => authorities is not null
        || (settings.Validator is null && !settings.IgnoredErrors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors));

    /// <summary>Returns the check of an actor system's transport; null if it does not use TLS.</summary>
    public static OwnCertificateCheck? Find(ActorSystem system) => BySystem.TryGetValue(system, out var check) ? check : null;

    /// <summary>Returns the certificate of a chain that expires first.</summary>
    public static (string Subject, DateTime At) FindEarliestExpiry(IEnumerable<X509Certificate2> chain) =>
        chain.Select(static link => (link.Subject, At: link.NotAfter.ToUniversalTime())).MinBy(static link => link.At);

    public void Register(ActorSystem system) => BySystem.AddOrUpdate(system, this);

    /// <summary>Requires from now on that the certificate can stand for a server at a host.</summary>
    public void AddServer(string group, ServerId id, string host)
    {
        ImmutableInterlocked.Update(ref _servers, servers => servers.Add((group, id, host)));
        Certificate?.Refresh();
    }

    public OwnVerdict Judge(SslStreamCertificateContext context, DateTimeOffset now)
    {
        var certificate = context.TargetCertificate;
        var servers = Volatile.Read(ref _servers);
        using var chain = new X509Chain { ChainPolicy = CreatePolicy(context, now) };
        try
        {
            var isTrusted = chain.Build(certificate);
            var links = chain.ChainElements.Select(static element => element.Certificate).ToList();
            var chainProblem = ChecksChains ? FindChainProblem(chain, isTrusted, now) ?? FindUsageProblem(links, servers) : null;
            var problem = chainProblem ?? FindNameProblem(certificate, servers);
            return new OwnVerdict(problem, FindEarliestExpiry(links.Append(certificate)));
        }
        catch (CryptographicException failure)
        {
            var problem = $"its certificate ({certificate.Subject}) cannot be validated: {failure.Message}";
            return new OwnVerdict(problem, FindEarliestExpiry([certificate]));
        }
    }

    private static string? DescribeMissingUsage(List<X509Certificate2> links, string usage, string name)
    {
        var lacking = links.Find(link => link.Extensions.OfType<X509EnhancedKeyUsageExtension>()
            .Any(extension => extension.EnhancedKeyUsages[usage] is null));
        return lacking is null ? null : $"the extended key usage of {lacking.Subject} lacks {name}";
    }

    private X509ChainPolicy CreatePolicy(SslStreamCertificateContext context, DateTimeOffset now)
    {
        var chainPolicy = authorities?.Policy
            ?? new X509ChainPolicy { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true };
        chainPolicy.ExtraStore.AddRange(context.IntermediateCertificates.ToArray());
        chainPolicy.VerificationTime = now.LocalDateTime;
        return chainPolicy;
    }

    private string? FindChainProblem(X509Chain chain, bool isTrusted, DateTimeOffset now) => CertificateProblem.Describe(
        chain.ChainElements[0].Certificate,
        CertificateProblem.StatusOf(chain),
        isTrusted ? SslPolicyErrors.None : SslPolicyErrors.RemoteCertificateChainErrors,
        host: null,
        now,
        authorities is null ? null : policy!.AuthoritySetting);

    private string? FindUsageProblem(List<X509Certificate2> links, ImmutableList<(string, ServerId, string)> servers) =>
        (settings.Mutual ? DescribeMissingUsage(links, ClientAuthentication, "client authentication") : null)
        ?? (servers.IsEmpty ? null : DescribeMissingUsage(links, ServerAuthentication, "server authentication"));

    private string? FindNameProblem(X509Certificate2 certificate, ImmutableList<(string Group, ServerId Id, string Host)> servers)
    {
        foreach (var (group, id, host) in servers)
        {
            if (settings is { ChecksHosts: true, Validator: null } && !certificate.MatchesHostname(host.Trim('[', ']')))
            {
                return CertificateProblem.Describe(
                    certificate, X509ChainStatusFlags.NoError, SslPolicyErrors.RemoteCertificateNameMismatch, host, default);
            }

            if (policy?.FindServerRefusal(certificate, group, id) is { } refusal)
            {
                return refusal;
            }
        }

        return policy is { JudgesPeers: true } ? policy.Judge(certificate, target: null).Refusal : null;
    }
}
