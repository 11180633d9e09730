using System.Diagnostics;
using System.Globalization;
using System.Runtime.ExceptionServices;

namespace Raft.TestKit.Checking;

/// <summary>Runs code as if on a different server: on another thread, with another culture, and after a delay.</summary>
internal static class ForeignEnvironment
{
    private static readonly CultureInfo Foreign = CreateForeign();

    /// <summary>Runs a function after a delay, and returns its result or rethrows its exception.</summary>
    public static T Run<T>(TimeSpan delay, Func<T> run)
    {
        var result = default(T);
        ExceptionDispatchInfo? failure = null;
        var thread = new Thread(() =>
        {
            CultureInfo.CurrentCulture = Foreign;
            CultureInfo.CurrentUICulture = Foreign;
            try
            {
                result = run();
            }
            catch (Exception cause)
            {
                failure = ExceptionDispatchInfo.Capture(cause);
            }
        });

        // Wait, so that a state machine that reads a clock sees a different time.
        var start = Stopwatch.GetTimestamp();
        SpinWait.SpinUntil(() => Stopwatch.GetElapsedTime(start) >= delay);
        thread.Start();
        thread.Join();
        failure?.Throw();
        return result!;
    }

    private static CultureInfo CreateForeign()
    {
        try
        {
            // Turkish uses a decimal comma and has different casing rules for the letter i.
            return new CultureInfo(CultureInfo.CurrentCulture.Name == "tr-TR" ? "en-US" : "tr-TR");
        }
        catch (CultureNotFoundException)
        {
            // The process runs in invariant globalization mode.
            var foreign = (CultureInfo)CultureInfo.InvariantCulture.Clone();
            foreign.NumberFormat.NumberDecimalSeparator = ",";
            foreign.NumberFormat.NumberGroupSeparator = ".";
            foreign.DateTimeFormat.ShortDatePattern = "dd.MM.yyyy";
            return foreign;
        }
    }
}
