using System.Diagnostics;
using System.Globalization;
using System.Runtime.ExceptionServices;

namespace Raft.TestKit.Checking;

/// <summary>Runs something as another machine would: in another thread, in another culture, a little later.</summary>
internal static class AnotherServer
{
    private static readonly CultureInfo Foreign = MakeForeign();

    /// <summary>Runs it, and returns or throws what it does.</summary>
    public static T Run<T>(TimeSpan later, Func<T> run)
    {
        var result = default(T);
        ExceptionDispatchInfo? thrown = null;
        var thread = new Thread(() =>
        {
            (CultureInfo.CurrentCulture, CultureInfo.CurrentUICulture) = (Foreign, Foreign);
            try
            {
                result = run();
            }
            catch (Exception cause)
            {
                thrown = ExceptionDispatchInfo.Capture(cause);
            }
        });

        // A state machine that reads a clock must read another time.
        var start = Stopwatch.GetTimestamp();
        SpinWait.SpinUntil(() => Stopwatch.GetElapsedTime(start) >= later);
        thread.Start();
        thread.Join();
        thrown?.Throw();
        return result!;
    }

    private static CultureInfo MakeForeign()
    {
        try
        {
            // It has a decimal comma, and its capital i is none of ours.
            return new CultureInfo(CultureInfo.CurrentCulture.Name == "tr-TR" ? "en-US" : "tr-TR");
        }
        catch (CultureNotFoundException)
        {
            // The process has the invariant culture alone.
            var foreign = (CultureInfo)CultureInfo.InvariantCulture.Clone();
            (foreign.NumberFormat.NumberDecimalSeparator, foreign.NumberFormat.NumberGroupSeparator) = (",", ".");
            foreign.DateTimeFormat.ShortDatePattern = "dd.MM.yyyy";
            return foreign;
        }
    }
}
