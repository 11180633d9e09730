using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;
using Akka.Event;

namespace Raft.Actors.Transport.Tls;

/// <summary>
/// The certificate that this process presents. A certificate file is polled, and a new certificate applies to new connections
/// without a restart. A new certificate that peers would refuse is not used while they still accept the previous one.
/// </summary>
internal sealed class LocalCertificate : IDisposable
{
    /// <summary>The interval at which the certificate file is checked for changes.</summary>
    public static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);

    /// <summary>The time before the certificate's expiry at which warnings start.</summary>
    public static readonly TimeSpan ExpiryWarningPeriod = TimeSpan.FromDays(14);

    private static readonly TimeSpan WarningInterval = TimeSpan.FromDays(1);

    private readonly CertificateFile? _file;
    private readonly Func<X509Certificate2>? _source;
    private readonly ILoggingAdapter _log;
    private readonly TimeProvider _time;
    private readonly OwnCertificateCheck? _check;
    private readonly Lock _lock = new();
    private readonly ITimer _timer;
    private volatile SslStreamCertificateContext _current;
    private volatile OwnVerdict _verdict;
    private volatile string? _fileProblem;
    private string? _loggedProblem;
    private byte[] _bytes;
    private byte[] _unreadable = [];
    private byte[] _notValid = [];
    private DateTimeOffset _nextWarning = DateTimeOffset.MinValue;

    /// <summary>Loads a certificate from a file.</summary>
    /// <exception cref="ConfigurationException">The file cannot be loaded; the message gives the reason.</exception>
    public LocalCertificate(CertificateFile file, ILoggingAdapter log, TimeProvider time, OwnCertificateCheck? check = null)
        : this(file, file.Read(), log, time, check)
    {
    }

    /// <summary>Wraps a certificate from the machine's store, or one that the application supplies.</summary>
    /// <param name="certificate">The first certificate.</param>
    /// <param name="log">The log.</param>
    /// <param name="time">The clock and the timer.</param>
    /// <param name="check">Predicts whether peers accept a certificate.</param>
    /// <param name="source">Is polled for the current certificate; null if it never changes.</param>
    public LocalCertificate(
        X509Certificate2 certificate, ILoggingAdapter log, TimeProvider time, OwnCertificateCheck? check,
        Func<X509Certificate2>? source = null)
        : this(null, (SslStreamCertificateContext.Create(certificate, null, offline: true), []), log, time, check) =>
        _source = source;

    private LocalCertificate(
        CertificateFile? file, (SslStreamCertificateContext Context, byte[] ReadBytes) read, ILoggingAdapter log,
        TimeProvider time, OwnCertificateCheck? check)
    {
        _check = check;
        _file = file;
        _log = log;
        _time = time;
        (_current, _bytes) = read;
        _verdict = Judge(_current);
        WarnIfRefused();
        WarnIfExpiring();
        _timer = time.CreateTimer(static state => ((LocalCertificate)state!).Refresh(), this, PollInterval, PollInterval);
        CertificateMeter.Add(this);
    }

    /// <summary>The certificate for new connections, with the intermediate certificates from the same file.</summary>
    public SslStreamCertificateContext Current => _current;

    /// <summary>The time until the first certificate of the chain expires; negative if one has expired.</summary>
    public TimeSpan RemainingValidity => _verdict.EarliestExpiry.At - _time.GetUtcNow();

    /// <summary>Describes why the next connection or the next start would fail; null if neither would.</summary>
    public string? Problem => _verdict.Problem is { } problem
        ? $"peers refuse this process's new connections: {problem}; replace the certificate"
        : _fileProblem;

    /// <summary>
    /// Reloads the file if it has changed. An invalid file is logged once, and the previous certificate stays in use.
    /// </summary>
    public void Refresh()
    {
        // Skip this poll if the previous one is still running, for example on a hung file system.
        if (!_lock.TryEnter())
        {
            return;
        }

        try
        {
            // The trusted authorities and the time change too.
            _verdict = Judge(_current);
            if (_file is not null)
            {
                Reload(_file);
            }
            else if (_source is not null)
            {
                Reload(_source);
            }

            WarnIfRefused();
            WarnIfExpiring();
        }
        finally
        {
            _lock.Exit();
        }
    }

    /// <inheritdoc />
    public void Dispose()
    {
        CertificateMeter.Remove(this);
        _timer.Dispose();
    }

    private void Reload(CertificateFile file)
    {
        byte[] bytes = [];
        try
        {
            bytes = file.ReadBytes();
            if (bytes.AsSpan().SequenceEqual(_bytes))
            {
                _fileProblem = null;
                _unreadable = [];
                return;
            }

            if (bytes.Length > 0 && bytes.AsSpan().SequenceEqual(_unreadable))
            {
                return;
            }

            var next = file.Parse(bytes);
            var verdict = Judge(next);
            if (FindReasonToKeepCurrent(next, verdict) is { } reason)
            {
                _fileProblem = $"the next start would use the certificate in {file.Path}, which {reason}";

                // The file is checked again at the next poll, because the certificate may simply not be valid yet.
                if (!bytes.AsSpan().SequenceEqual(_notValid))
                {
                    _log.Warning(
                        "kept the current certificate, valid until {ExpiresAt}, because the new one in {Path} ({Subject}) "
                            + "{Reason}",
                        CertificateProblem.FormatTime(_current.TargetCertificate.NotAfter), file.Path,
                        next.TargetCertificate.Subject, reason);
                }

                _notValid = bytes;
                return;
            }

            _bytes = bytes;
            _unreadable = [];
            _notValid = [];
            Use(next, verdict, file.Path);
        }
        catch (ConfigurationException unusable)
        {
            // A missing file has no content to compare, so a placeholder suppresses repeated warnings until the file
            // reappears.
            byte[] seen = bytes.Length == 0 ? [0] : bytes;
            if (!seen.AsSpan().SequenceEqual(_unreadable))
            {
                _log.Warning(
                    "kept the current certificate, valid until {ExpiresAt}, because the new one failed to load: {Reason}",
                    CertificateProblem.FormatTime(_current.TargetCertificate.NotAfter), unusable.Message);
            }

            _unreadable = seen;
            _fileProblem = $"the next start would fail: {unusable.Message}";
        }
    }

    private void Reload(Func<X509Certificate2> source)
    {
        try
        {
            var certificate = source();
            if (certificate.Thumbprint == _current.TargetCertificate.Thumbprint)
            {
                _fileProblem = null;
                return;
            }

            var next = SslStreamCertificateContext.Create(certificate, null, offline: true);
            var verdict = Judge(next);
            if (FindReasonToKeepCurrent(next, verdict) is { } reason)
            {
                _fileProblem = $"the next start would use the new certificate of DotNettySslSetup, which {reason}";
                return;
            }

            Use(next, verdict, "DotNettySslSetup");
        }
        catch (Exception unusable) when (unusable is InvalidOperationException or CryptographicException)
        {
            _fileProblem = $"the next start would fail: {unusable.Message}";
        }
    }

    private void Use(SslStreamCertificateContext next, OwnVerdict verdict, string origin)
    {
        _current = next;
        _verdict = verdict;
        _fileProblem = null;
        _nextWarning = DateTimeOffset.MinValue;
        var certificate = next.TargetCertificate;
        _log.Info(
            "reloaded the certificate from {Path} ({Subject}, valid until {ExpiresAt}); new connections will use it",
            origin, certificate.Subject, CertificateProblem.FormatTime(certificate.NotAfter));
    }

    private OwnVerdict Judge(SslStreamCertificateContext context) => _check?.Judge(context, _time.GetUtcNow())
        ?? new OwnVerdict(null, OwnCertificateCheck.FindEarliestExpiry([context.TargetCertificate]));

    private string? FindReasonToKeepCurrent(SslStreamCertificateContext next, OwnVerdict verdict)
    {
        if (GetValidityError(next) is { } reason && GetValidityError(_current) is null)
        {
            return reason;
        }

        return verdict.Problem is not null && _verdict.Problem is null ? $"would be refused by peers: {verdict.Problem}" : null;
    }

    private void WarnIfRefused()
    {
        // An expiry has its own warning.
        var problem = RemainingValidity < TimeSpan.Zero ? null : _verdict.Problem;
        if (problem is not null && problem != _loggedProblem)
        {
            _log.Warning("peers will refuse this process's new connections: {Reason}. Replace the certificate", problem);
        }

        _loggedProblem = problem;
    }

    /// <summary>
    /// Returns a sentence fragment that explains why the certificate is outside its validity period, or null if it is within
    /// it.
    /// </summary>
    private string? GetValidityError(SslStreamCertificateContext context)
    {
        var now = _time.GetUtcNow();
        var certificate = context.TargetCertificate;
        if (certificate.NotAfter < now)
        {
            return $"expired at {CertificateProblem.FormatTime(certificate.NotAfter)}: replace it";
        }

        if (certificate.NotBefore > now)
        {
            return $"is not valid before {CertificateProblem.FormatTime(certificate.NotBefore)}; it will be used from then on";
        }

        return null;
    }

    private void WarnIfExpiring()
    {
        var now = _time.GetUtcNow();
        var (subject, expiresAt) = _verdict.EarliestExpiry;
        if (expiresAt - now > ExpiryWarningPeriod || now < _nextWarning)
        {
            return;
        }

        _nextWarning = now + WarningInterval;
        _log.Warning(
            expiresAt < now
                ? "this server's certificate ({Subject}) expired at {ExpiresAt}, so peers reject it. Replace the file, "
                    + "and it is reloaded automatically"
                : "this server's certificate ({Subject}) expires at {ExpiresAt}. Replace the file, and it is reloaded "
                    + "automatically",
            subject, CertificateProblem.FormatTime(expiresAt));
    }
}
