using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;
using Akka.Event;

namespace Raft.Actors.Remoting.Sockets.Tls;

/// <summary>
/// The certificate that this process shows. If it comes from a file, the file is checked at intervals, and a new certificate
/// counts from the next connection on, without a restart. One that is not valid now waits until it is, as long as the one
/// before is valid.
/// </summary>
internal sealed class OwnCertificate : IDisposable
{
    /// <summary>How often the file is looked at.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>From so long before its end on a certificate is warned of.</summary>
    public static readonly TimeSpan Foresight = TimeSpan.FromDays(14);

    private static readonly TimeSpan WarningInterval = TimeSpan.FromDays(1);

    private readonly CertificateFile? _file;
    private readonly ILoggingAdapter _log;
    private readonly TimeProvider _time;
    private readonly Lock _lock = new();
    private readonly ITimer _timer;
    private volatile SslStreamCertificateContext _current;
    private byte[] _bytes;
    private byte[] _unreadable = [];
    private byte[] _notValid = [];
    private DateTimeOffset _nextWarning = DateTimeOffset.MinValue;

    /// <summary>A certificate out of a file.</summary>
    /// <exception cref="ConfigurationException">It cannot be read; the message says why.</exception>
    public OwnCertificate(CertificateFile file, ILoggingAdapter log, TimeProvider time)
        : this(file, file.Read(), log, time)
    {
    }

    /// <summary>A certificate that stays as it is: out of the machine's store, or made by the program.</summary>
    public OwnCertificate(X509Certificate2 certificate, ILoggingAdapter log, TimeProvider time)
        : this(
            null, (SslStreamCertificateContext.Create(certificate, additionalCertificates: null, offline: true), []), log, time)
    {
    }

    private OwnCertificate(
        CertificateFile? file, (SslStreamCertificateContext Context, byte[] Bytes) read, ILoggingAdapter log, TimeProvider time)
    {
        (_file, _log, _time) = (file, log, time);
        (_current, _bytes) = read;
        WarnOfItsEnd();
        _timer = time.CreateTimer(static own => ((OwnCertificate)own!).Refresh(), this, Interval, Interval);
        CertificateMeter.Add(this);
    }

    /// <summary>
    /// The certificate that the next connection shows, with the certificates between it and its authority that stood beside it.
    /// </summary>
    public SslStreamCertificateContext Current => _current;

    /// <summary>How long it is still valid; negative: it has ended.</summary>
    public TimeSpan Left => _current.TargetCertificate.NotAfter.ToUniversalTime() - _time.GetUtcNow();

    /// <summary>Looks at the file. One that cannot be used is warned of once, and the one before stays.</summary>
    public void Refresh()
    {
        // A look that takes long (a file system that hangs) is not joined by others.
        if (!_lock.TryEnter())
        {
            return;
        }

        try
        {
            if (_file is not null)
            {
                Reload(_file);
            }

            WarnOfItsEnd();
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
            bytes = file.Bytes();
            if (bytes.AsSpan().SequenceEqual(_bytes) || (bytes.Length > 0 && bytes.AsSpan().SequenceEqual(_unreadable)))
            {
                return;
            }

            var next = file.Parse(bytes);
            if (WhyInvalid(next) is { } reason && WhyInvalid(_current) is null)
            {
                // Asked again at the next look, because it may only have come early.
                if (!bytes.AsSpan().SequenceEqual(_notValid))
                {
                    _log.Warning(
                        "keeps the certificate that it has, valid until {0}, because the new one in {1} ({2}) {3}",
                        CertificateProblem.Moment(_current.TargetCertificate.NotAfter), file.Path,
                        next.TargetCertificate.Subject, reason);
                }

                _notValid = bytes;
                return;
            }

            _current = next;
            (_bytes, _unreadable, _notValid, _nextWarning) = (bytes, [], [], DateTimeOffset.MinValue);
            var certificate = _current.TargetCertificate;
            _log.Info(
                "has read the new certificate in {0} ({1}, valid until {2}); the next connections show it",
                file.Path, certificate.Subject, CertificateProblem.Moment(certificate.NotAfter));
        }
        catch (ConfigurationException unusable)
        {
            // A missing file has no bytes to know it by: it counts as seen until there is one again.
            byte[] seen = bytes.Length == 0 ? [0] : bytes;
            if (!seen.AsSpan().SequenceEqual(_unreadable))
            {
                _log.Warning(
                    "keeps the certificate that it has, valid until {0}, because the new one cannot be used: {1}",
                    CertificateProblem.Moment(_current.TargetCertificate.NotAfter), unusable.Message);
            }

            _unreadable = seen;
        }
    }

    /// <summary>Why the others would refuse it at this moment, as the end of a sentence; null: its dates are no reason.</summary>
    private string? WhyInvalid(SslStreamCertificateContext context)
    {
        var (now, certificate) = (_time.GetUtcNow(), context.TargetCertificate);
        return certificate.NotAfter < now ? $"expired at {CertificateProblem.Moment(certificate.NotAfter)}: put another one there"
            : certificate.NotBefore > now
                ? $"is not valid before {CertificateProblem.Moment(certificate.NotBefore)}; from then on it is shown"
            : null;
    }

    private void WarnOfItsEnd()
    {
        var now = _time.GetUtcNow();
        var end = _current.TargetCertificate.NotAfter.ToUniversalTime();
        if (end - now > Foresight || now < _nextWarning)
        {
            return;
        }

        _nextWarning = now + WarningInterval;
        _log.Warning(
            end < now
                ? "this server's own certificate ({0}) expired at {1}: the others refuse it. "
                    + "Put a new one in its place, and it is taken up"
                : "this server's own certificate ({0}) expires at {1}. Put a new one in its place, and it is taken up",
            _current.TargetCertificate.Subject, CertificateProblem.Moment(end));
    }
}
